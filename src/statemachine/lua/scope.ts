/**
 * The compiler's state for one Lua function. It resolves names to locals, upvalues or globals, lays
 * out the function's frame, and estimates the steps and stack space of a call.
 */

/** The limits of Lua. */
const localsMax = 200;
const upvaluesMax = 60;
/** Upper limits for the stack space of a call of the smallest function, and of each variable. */
const frameBytes = 400;
const variableBytes = 16;
/** The stack space of a register in V8, and of a call without its registers. */
const registerBytes = 8;
const bareFrameBytes = 160;

export interface Local {
  /** The code for its slot in the function's frame, such as `F[3]`. */
  readonly slot: string;
  /** True if the slot holds a Cell. Closures get a copy of any other variable. */
  readonly hasCell: boolean;
  isCaptured: boolean;
  isAssigned: boolean;
}

export interface Variable {
  readonly local: Local;
  /** The code with which the current function reads the value or Cell, such as `F[3]` or `U[0]`. */
  readonly js: string;
  readonly isUpvalue: boolean;
}

export class FunctionScope {
  private readonly blocks: Map<string, Local>[] = [new Map()];
  /** True if the function calls others, so that coroutine.yield() may pause it. */
  calls = false;
  /** True if the function itself, not counting nested ones, contains the expression `...`. */
  usesVarargs = false;
  /** The number of local variables that are in scope, and the most that there have been. */
  private active = 0;
  private mostActive = 0;
  /** The variables that the function captures, as the enclosing function refers to them. */
  readonly upvalues: Variable[] = [];
  /** The first free slot of the frame. Slot 0 holds the frame of the caller. */
  top = 1;
  slotCount = 1;
  /** The first slot that no variable has had so far. */
  variablesEnd = 1;
  /** Number of loops around the current statement. */
  loops = 0;
  /** The names of the JavaScript variables that numeric for loops use. */
  readonly counters = new Set<string>();
  /** The most registers and parser stack that any one statement needs (stack-use.ts). */
  registers = 0;
  parserBytes = 0;
  /** Number of table constructors around the current expression. */
  constructors = 0;
  private temporaries = 0;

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

  declare(name: string, local: Local): void {
    this.active++;
    this.mostActive = Math.max(this.mostActive, this.active);
    this.variablesEnd = Math.max(this.variablesEnd, this.top);
    if (this.active > localsMax) this.fail(`too many local variables (limit is ${localsMax})`);
    // A redeclared variable of the same block can no longer be accessed, but still counts.
    const block = this.blocks.at(-1)!;
    if (block.has(name)) block.set(`${name} ${this.active}`, block.get(name)!);
    block.set(name, local);
  }

  /** Returns null for a global variable. */
  find(name: string): Variable | null {
    for (let at = this.blocks.length - 1; at >= 0; at--) {
      const local = this.blocks[at]!.get(name);
      if (local !== undefined) return { local, js: local.slot, isUpvalue: false };
    }
    const found = this.outer?.find(name) ?? null;
    if (found === null) return null;
    const { local } = found;
    local.isCaptured = true;
    const existingAt = this.upvalues.findIndex((each) => each.local === local);
    const at = existingAt < 0 ? this.upvalues.push(found) - 1 : existingAt;
    if (at >= upvaluesMax) this.fail(`too many upvalues (limit is ${upvaluesMax})`);
    return { local, js: `U[${at}]`, isUpvalue: true };
  }

  /** Returns the next slot of the frame. It is free again when `top` is lowered. */
  takeSlot(): string {
    this.slotCount = Math.max(this.slotCount, this.top + 1);
    return `F[${this.top++}]`;
  }

  /**
   * Like takeSlot(), for a value that the generated code uses twice, such as `obj` in
   * `obj:method()`. Such temporaries also count toward the stack estimate in `bytes`.
   */
  takeTemporary(): string {
    this.temporaries = Math.max(this.temporaries, this.constructors + 1);
    return this.takeSlot();
  }

  /** Steps that a call costs. All operations count, although some may not be executed. */
  work(operationsNow: number): number {
    return 1 + operationsNow - this.operationsBefore;
  }

  /** One estimate of a call's stack space, from the most variables that are in use at once. */
  get bytes(): number {
    return frameBytes + variableBytes * (this.mostActive + this.temporaries);
  }

  /** Another estimate of that space, from the statement that needs the most V8 registers. */
  get registerBytes(): number {
    return bareFrameBytes + registerBytes * (this.registers + this.counters.size);
  }
}
