/** What the importers of all kinds of files have in common. */
export interface ImportOptions {
  /** Maximum length of a value. */
  readonly valueBytesMax: number;
  /** Called with the number of bytes before more memory is used. */
  readonly onGrow: (bytes: number) => void;
  readonly isWanted: (key: Uint8Array) => boolean;
  /**
   * Returns the database for the keys of this database of the file, or null if they are not
   * imported. This and the following apply to RDB files only.
   */
  readonly databaseOf: (database: number) => number | null;
  readonly takesFunctions: boolean;
  readonly nowMs: () => number;
}

/** Receives the parts of a file, and sends its keys as soon as they are complete. */
export interface FileImport {
  add(part: Buffer): Promise<void>;
  end(): Promise<void>;
}
