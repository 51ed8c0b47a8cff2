/**
 * A radix tree that maps key prefixes to indexes. A lookup finds every prefix of a given key, in
 * time that doesn't depend on how many other prefixes there are.
 */

export class PrefixTree<Item> {
  private items: Item[] = [];
  /** The subtrees by the first byte of their labels. */
  private children = new Map<number, PrefixTree<Item>>();

  /** `label` has the bytes between the parent and this node. */
  constructor(private label = '') {}

  add(prefix: string, item: Item): void {
    let node: PrefixTree<Item> = this;
    for (let at = 0; at < prefix.length; at += node.label.length) {
      const child =
        node.children.get(prefix.charCodeAt(at)) ?? new PrefixTree<Item>(prefix.slice(at));
      node.children.set(prefix.charCodeAt(at), child);
      let same = 1;
      while (same < child.label.length && child.label[same] === prefix[at + same]) same++;
      if (same < child.label.length) child.split(same);
      node = child;
    }
    node.items.push(item);
  }

  /** Undoes one call of add(). */
  remove(prefix: string, item: Item): void {
    let parent: PrefixTree<Item> = this;
    let node = parent;
    for (let at = 0; at < prefix.length; at += node.label.length) {
      parent = node;
      node = node.children.get(prefix.charCodeAt(at))!;
    }
    node.items.splice(node.items.indexOf(item), 1);
    if (node.items.length + node.children.size > 0) return node.joinOnlyChild();
    parent.children.delete(node.label.charCodeAt(0));
    parent.joinOnlyChild();
  }

  /** Calls `visit` for each prefix of the key in these bytes. */
  eachOf(bytes: Uint8Array, start: number, end: number, visit: (item: Item) => void): void {
    let at = start;
    for (let node: PrefixTree<Item> | undefined = this; node !== undefined; ) {
      const { label, items } = node;
      if (label.length > end - at) return;
      for (let nth = 0; nth < label.length; nth++)
        if (bytes[at++] !== label.charCodeAt(nth)) return;
      for (const item of items) visit(item);
      node = at < end ? node.children.get(bytes[at]!) : undefined;
    }
  }

  private split(length: number): void {
    const rest = new PrefixTree<Item>(this.label.slice(length));
    [rest.items, rest.children] = [this.items, this.children];
    [this.items, this.children] = [[], new Map([[rest.label.charCodeAt(0), rest]])];
    this.label = this.label.slice(0, length);
  }

  private joinOnlyChild(): void {
    if (this.label === '' || this.items.length > 0 || this.children.size !== 1) return;
    const [child] = this.children.values();
    [this.items, this.children] = [child!.items, child!.children];
    this.label += child!.label;
  }
}
