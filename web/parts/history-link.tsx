/** A link to the history of a key, above all of one that no longer exists. */
import type { KeyId } from '../data/bytes.js';
import { linkTo } from '../data/route.js';
import { useRights } from '../data/session.js';
import { Icon } from './icon.js';

/** With an empty `id`, the user enters the name there. */
export function HistoryLink({ db, id }: { db: number; id: KeyId }) {
  const { may } = useRights();
  // The Changes page is only offered to these users.
  if (!may('scan')) return null;
  return (
    <a class="btn" href={linkTo('changes', { db: String(db), key: id })}>
      <Icon name="search" />
      Key history
    </a>
  );
}
