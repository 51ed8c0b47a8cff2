/**
 * Bulk-loads a B+ tree from items that are already sorted, which is much faster than calling
 * ItemTree.insert() for each. Every node is filled before the next one is started, so only the last
 * node of each level can be nearly empty.
 */
import { chargeOf, type ItemTree } from './item-tree.js';
import { CHILD_BYTES, type Nodes, setWordAt } from './nodes.js';

const NO_KEY = new Uint8Array(0);

export class TreeBuilder {
  /** The last node of each level, from the leaf to the root. */
  private readonly path: number[];
  private charge = 0;

  constructor(
    private readonly nodes: Nodes,
    /** The form of all nodes. */
    private readonly form = 0,
  ) {
    this.path = [this.create(0)];
  }

  private create(level: number): number {
    return this.nodes.create(level, this.form, this.nodes.bytesMax);
  }

  /** Adds an item after all others. */
  add(source: Uint8Array, from: number, to: number): void {
    const leaf = this.path[0]!;
    if (!this.fits(leaf, to - from)) this.begin(0, this.keyBefore(leaf, source, from, to));
    this.append(0, source, from, to);
    this.charge += chargeOf(to - from);
  }

  private fits(node: number, length: number): boolean {
    const { nodes } = this;
    return nodes.needed(node) + nodes.roomFor(length) <= nodes.bytesMax;
  }

  private append(level: number, source: Uint8Array, from: number, to: number): void {
    const node = this.path[level]!;
    this.nodes.insert(node, this.nodes.count(node), source, from, to);
  }

  /** Returns the shortest separator key between the leaf's last item and the new item. */
  private keyBefore(leaf: number, source: Uint8Array, from: number, to: number): Uint8Array {
    const { nodes } = this;
    nodes.read(leaf, nodes.count(leaf) - 1);
    const { bytes, start, end } = nodes;
    let length = 0;
    while (start + length < end && bytes[start + length] === source[from + length]) length++;
    return source.slice(from, Math.min(to, from + length + 1));
  }

  /** Starts a new node at this level, with `key` as its separator key. */
  private begin(level: number, key: Uint8Array): void {
    const { path } = this;
    if (level === path.length - 1) {
      path.push(this.create(level + 1));
      this.addChild(level + 1, path[level]!, NO_KEY);
    }
    this.countItems(level);
    path[level] = this.create(level);
    this.addChild(level + 1, path[level]!, key);
  }

  private addChild(level: number, child: number, key: Uint8Array): void {
    const item = new Uint8Array(CHILD_BYTES + key.length);
    setWordAt(item, 0, child);
    item.set(key, CHILD_BYTES);
    if (!this.fits(this.path[level]!, item.length)) this.begin(level, key);
    this.append(level, item, 0, item.length);
  }

  /** Stores the number of items below the last node of a level in the node above it. */
  private countItems(level: number): void {
    const { nodes, path } = this;
    const parent = path[level + 1]!;
    nodes.addWeight(parent, nodes.count(parent) - 1, nodes.total(path[level]!));
  }

  /** Opens the finished tree. Nothing can be added afterwards. */
  finish(tree: ItemTree): void {
    const { nodes, path } = this;
    for (let level = 0; level < path.length; level++) {
      const node = nodes.resized(path[level]!, nodes.needed(path[level]!));
      path[level] = node;
      const parent = path[level + 1];
      if (parent === undefined) continue;
      nodes.setChild(parent, nodes.count(parent) - 1, node);
      this.countItems(level);
    }
    tree.open(path.at(-1)!, this.charge);
  }
}
