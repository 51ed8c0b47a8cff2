/** Finds the variable for a name while a function is compiled. */

/** The limits of Lua, which also limit the size of a stack frame. */
const localsMax = 200;
const upvaluesMax = 60;
/** Upper limits for the stack space of a call of the smallest function, and of each variable. */
const frameBytes = 400;
const variableBytes = 16;

export interface Variable {
  /** The name in the generated JavaScript: L and a number. */
  readonly js: string;
  /** Used in error texts. */
  readonly isUpvalue: boolean;
}

export class FunctionScope {
  private readonly blocks: Map<string, string>[] = [new Map()];
  /** True if the function calls others, so that coroutine.yield() may pause it. */
  calls = false;
  /** True if the function itself, not counting nested ones, contains the expression `...`. */
  usesVarargs = false;
  private active = 0;
  private mostActive = 0;
  private readonly upvalues = new Set<string>();
  private temporaries = 0;
  private freeTemporaries: string[] = [];

  constructor(
    private readonly outer: FunctionScope | null,
    readonly hasVarargs: boolean,
    /** Number of operations compiled before this function. */
    private readonly operationsBefore: number,
    private readonly fail: (what: string) => never,
  ) {}

  open(): void {
    this.blocks.push(new Map());
  }

  close(): void {
    this.active -= this.blocks.pop()!.size;
  }

  /** `js` must not be the name of another variable. */
  declare(name: string, js: string): void {
    this.active++;
    this.mostActive = Math.max(this.mostActive, this.active);
    if (this.active > localsMax) this.fail(`too many local variables (limit is ${localsMax})`);
    // A redeclared variable of the same block can no longer be accessed, but still counts.
    const block = this.blocks.at(-1)!;
    if (block.has(name)) block.set(`${name} ${this.active}`, block.get(name)!);
    block.set(name, js);
  }

  /** Returns null for a global variable. */
  find(name: string): Variable | null {
    for (let at = this.blocks.length - 1; at >= 0; at--) {
      const js = this.blocks[at]!.get(name);
      if (js !== undefined) return { js, isUpvalue: false };
    }
    const found = this.outer?.find(name) ?? null;
    if (found === null) return null;
    this.upvalues.add(found.js);
    if (this.upvalues.size > upvaluesMax) this.fail(`too many upvalues (limit is ${upvaluesMax})`);
    return { js: found.js, isUpvalue: true };
  }

  /** Returns a variable for a value that is needed twice. Release it with giveTemporary(). */
  takeTemporary(): string {
    return this.freeTemporaries.pop() ?? `T${this.temporaries++}`;
  }

  giveTemporary(name: string): void {
    this.freeTemporaries.push(name);
  }

  /** Number of variables of outer functions that this one uses. */
  get upvalueCount(): number {
    return this.upvalues.size;
  }

  get temporaryNames(): readonly string[] {
    return Array.from({ length: this.temporaries }, (_, at) => `T${at}`);
  }

  /** Steps that a call costs. All operations count, although some may not be executed. */
  work(operationsNow: number): number {
    return 1 + operationsNow - this.operationsBefore;
  }

  /** Stack space of a call. */
  get bytes(): number {
    return frameBytes + variableBytes * (this.mostActive + this.temporaries);
  }
}
