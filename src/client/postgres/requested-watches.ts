/**
 * Remembers the templates that this process has passed to `watch()`. Its caches rely on them, so
 * database-check.ts verifies that another process hasn't removed them.
 */

/** The fields are named like the columns of `tgcache.watches`. */
export interface RequestedWatch {
  readonly name: string;
  readonly schema_name: string;
  readonly table_name: string;
  readonly prefix: string;
  readonly templates: { readonly keys: readonly string[]; readonly tags: readonly string[] };
}

interface Group {
  changes: number;
  readonly byTable: Map<string, RequestedWatch>;
}

const keyOf = (schema: string, table: string) => `${schema}\0${table}`;

export class RequestedWatches {
  private readonly byPrefix = new Map<string, Group>();

  add(watch: RequestedWatch): void {
    const group = this.byPrefix.get(watch.prefix) ?? { changes: 0, byTable: new Map() };
    this.byPrefix.set(watch.prefix, group);
    const key = keyOf(watch.schema_name, watch.table_name);
    if (JSON.stringify(group.byTable.get(key)) !== JSON.stringify(watch)) group.changes++;
    group.byTable.set(key, watch);
  }

  /** Forgets a table's watch, using the first of these schemas in which the table is watched. */
  delete(prefix: string, schemas: readonly string[], table: string): void {
    const group = this.byPrefix.get(prefix);
    if (group === undefined) return;
    if (schemas.some((schema) => group.byTable.delete(keyOf(schema, table)))) group.changes++;
  }

  clear(): void {
    for (const group of this.byPrefix.values()) {
      group.changes++;
      group.byTable.clear();
    }
  }

  /** Returns the watches that can invalidate keys of a cache with this prefix. */
  list(prefix: string): RequestedWatch[] {
    return this.groupsFor(prefix).flatMap(({ byTable }) => [...byTable.values()]);
  }

  /** Returns how often the result of `list` has changed. */
  countChanges(prefix: string): number {
    return this.groupsFor(prefix).reduce((sum, { changes }) => sum + changes, 0);
  }

  private groupsFor(prefix: string): Group[] {
    return [...this.byPrefix]
      .filter(([other]) => other.startsWith(prefix) || prefix.startsWith(other))
      .map(([, group]) => group);
  }
}
