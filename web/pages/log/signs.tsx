/** The legend for squares and circles. */
const signs = [
  ['has leader', 'stored on the leader'],
  ['has', 'stored on a follower'],
  ['', 'not stored yet'],
  ['silent', 'no response'],
] as const;

export function Signs() {
  return (
    <ul class="signs" aria-label="Legend">
      {signs.map(([state, means]) => (
        <li key={means}>
          <i class={`ack ${state}`} />
          {means}
        </li>
      ))}
    </ul>
  );
}
