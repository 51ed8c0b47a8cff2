/** Small RDB files, written byte by byte. */
export const text = (value: string) => [value.length, ...Buffer.from(value)];
export const expiry = (unixMs: number) => {
  const bytes = Buffer.alloc(9, 252);
  bytes.writeBigInt64LE(BigInt(unixMs), 1);
  return [...bytes];
};
export const string = (key: string, value: string) => [0, ...text(key), ...text(value)];
export const database = (number: number) => [254, number];
/** The module is called "testtype1". It stored the number 7. */
export const moduleValue = (key: string) => {
  const letters = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
  const id = [...'testtype1'].reduce(
    (sum, each) => (sum << 6n) | BigInt(letters.indexOf(each)),
    0n,
  );
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(id << 10n);
  return [7, ...text(key), 0x81, ...bytes, 2, 7, 0];
};
/** A file without a checksum. */
export function rdb(...records: readonly (readonly number[])[]): Buffer {
  return Buffer.from([...Buffer.from('REDIS0011'), ...records.flat(), 255, ...Buffer.alloc(8)]);
}
