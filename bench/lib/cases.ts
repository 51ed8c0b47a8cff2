/** Runs the cases whose names contain the text, one after the other. */
export async function runCases(
  cases: Record<string, () => Promise<void>>,
  only: string,
): Promise<void> {
  const chosen = Object.entries(cases).filter(([name]) => name.includes(only));
  if (chosen.length === 0) throw new Error(`the cases are: ${Object.keys(cases).join(', ')}`);
  for (const [, run] of chosen) await run();
}
