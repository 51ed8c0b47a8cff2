/** The selection of a database. Databases with keys come first. */
import { useEffect, useState } from 'preact/hooks';
import { readJson } from '../../data/api.js';
import { useRights } from '../../data/session.js';
import { shardsToVisit } from '../../data/shards.js';

const databases = Array.from({ length: 16 }, (_, database) => database);

/** Returns the section Keyspace of INFO, of all shards. Rejects unless all of them answer. */
async function readKeyspaces(signal: AbortSignal): Promise<string> {
  const asked = (await shardsToVisit(signal)).map(async (shard) => {
    if (shard === null)
      return (await readJson<{ result: string }>('info/keyspace', { signal })).result;
    const options = { method: 'POST', body: '["INFO","keyspace"]', signal, shard };
    return (await readJson<{ reply: string }>('v1/command', options)).reply;
  });
  return (await Promise.all(asked)).join('\n');
}

/**
 * Returns the databases that contain keys. Null if they are unknown, or if the user has no
 * permission.
 */
function useDatabasesWithKeys(round: number): ReadonlySet<number> | null {
  const { may } = useRights();
  const [withKeys, setWithKeys] = useState<ReadonlySet<number> | null>(null);
  const mayAsk = may('info');
  useEffect(() => {
    if (!mayAsk || round === 0) return;
    const ended = new AbortController();
    readKeyspaces(ended.signal).then(
      (result) => {
        const found = [...result.matchAll(/^db(\d+):/gm)].map(([, database]) => Number(database));
        setWithKeys(new Set(found));
      },
      // Without a response, all databases are treated alike.
      () => {},
    );
    return () => ended.abort();
  }, [round, mayAsk]);
  return withKeys;
}

export interface DatabasesProps {
  readonly value: number;
  readonly round: number;
  readonly onChoose: (database: number) => void;
}

export function Databases({ value, round, onChoose }: DatabasesProps) {
  const withKeys = useDatabasesWithKeys(round);
  const option = (database: number) => (
    <option key={database} value={database}>
      Database {database}
    </option>
  );
  const isFirst = (database: number) =>
    withKeys === null || withKeys.has(database) || database === value;
  const others = databases.filter((database) => !isFirst(database));
  return (
    <select
      class="input"
      aria-label="Database"
      value={value}
      onChange={({ currentTarget }) => onChoose(Number(currentTarget.value))}
    >
      {databases.filter(isFirst).map(option)}
      {others.length > 0 && <optgroup label="Empty">{others.map(option)}</optgroup>}
    </select>
  );
}
