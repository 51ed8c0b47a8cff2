/** Shows a value of a type for which the console has no table of members, as JSON. */
import { useMemo } from 'preact/hooks';
import type { CollectionAnswer } from '../../../src/features/http/shapes/keys.js';
import type { KeyFacts } from '../../../src/features/inspection/shapes/key-facts.js';
import { usePolled } from '../../data/poll.js';
import { Empty } from '../../parts/empty.js';
import { Content } from './content.js';
import { type KeyAt, pathOf, shownBytesMax } from './value.js';

const everyMs = 2000;

interface OtherValueProps {
  readonly at: KeyAt;
  readonly facts: KeyFacts;
  readonly isHeld: boolean;
}

export function OtherValue({ at, facts, isHeld }: OtherValueProps) {
  const isLong = (facts.bytes ?? 0) > shownBytesMax;
  const path = isLong || isHeld ? null : pathOf(at);
  const { value: answer, refusal } = usePolled<CollectionAnswer>(path, everyMs);
  const json = answer?.value ?? answer?.members;
  const bytes = useMemo(() => new TextEncoder().encode(JSON.stringify(json)), [json]);
  if (isLong || refusal !== null || (answer !== null && json === undefined)) {
    const more = refusal ?? `This value is too large to show. Read it with ${facts.type} commands.`;
    return <Empty icon="info" title="Can't show this value" more={more} />;
  }
  return <div class="pane-body">{answer !== null && <Content bytes={bytes} as="json" />}</div>;
}
