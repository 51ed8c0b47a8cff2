/** The options and interface that the RDB and text file importers share. */
export interface ImportOptions {
  /** Maximum length of a value. */
  readonly valueBytesMax: number;
  /** Called with the number of additional bytes before they are allocated. */
  readonly onGrow: (bytes: number) => void;
  readonly isWanted: (key: Uint8Array) => boolean;
  /**
   * Maps a database in the file to its destination, or to null if it isn't imported. This and the
   * following options are for RDB files. A text file's keys count as being in database 0.
   */
  readonly databaseOf: (database: number) => number | null;
  /** Whether to import the file's function libraries too. */
  readonly takesFunctions: boolean;
  readonly nowMs: () => number;
}

/** Receives the parts of a file, and sends its keys as soon as they are complete. */
export interface FileImport {
  add(part: Buffer): Promise<void>;
  end(): Promise<void>;
}
