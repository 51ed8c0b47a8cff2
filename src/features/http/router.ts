/** Finds the route of a path. */
import { decodePart } from './percent.js';
import type { Route } from './route.js';

export interface Match {
  readonly route: Route;
  readonly named: Readonly<Record<string, Buffer>>;
}

interface Pattern {
  readonly route: Route;
  readonly parts: readonly string[];
}

export class Router {
  private readonly patterns: readonly Pattern[];

  constructor(routes: readonly Route[]) {
    this.patterns = routes.map((route) => ({ route, parts: partsOf(route.path) }));
  }

  /**
   * Returns the routes of the first matching path, one for each method, or an empty array if no
   * path matches. `path` begins with a slash.
   */
  find(path: string): readonly Match[] {
    const parts = partsOf(path);
    const fitting = this.patterns.filter((pattern) => fits(pattern.parts, parts));
    const first = fitting[0]?.route.path;
    return fitting
      .filter(({ route }) => route.path === first)
      .map((pattern) => ({ route: pattern.route, named: namesIn(pattern.parts, parts) }));
  }
}

function partsOf(path: string): readonly string[] {
  return path.slice(1).split('/');
}

/** A pattern's last part may be like `{name...}`, which matches the whole rest of the path. */
const isRest = (part: string | undefined) => part?.endsWith('...}') === true;

function fits(pattern: readonly string[], parts: readonly string[]): boolean {
  const hasRest = isRest(pattern.at(-1));
  if (hasRest ? parts.length < pattern.length - 1 : parts.length !== pattern.length) return false;
  return pattern.every((part, at) => part.startsWith('{') || part === parts[at]);
}

function namesIn(
  pattern: readonly string[],
  parts: readonly string[],
): Readonly<Record<string, Buffer>> {
  const named: Record<string, Buffer> = {};
  for (const [at, part] of pattern.entries()) {
    if (part.startsWith('{') && !isRest(part)) named[part.slice(1, -1)] = decodePart(parts[at]!);
  }
  return named;
}
