/** Template hashes and Roaring bitmaps that Redis 8.12.2 has stored, and what they contain. */

const [longField, longValue] = ['f'.repeat(70), 'v'.repeat(70)];

export const hashes: Readonly<Record<string, readonly string[]>> = {
  packed: ['id', '7', 'name', 'ann'],
  'long-value': ['id', '7', 'name', longValue],
  'long-field': ['id', '7', longField, 'ann'],
  'long-both': ['id', '7', longField, longValue],
};

function bitmap(length: number, isSet: (bit: number) => boolean): Buffer {
  const bytes = Buffer.alloc(length);
  for (let bit = 0; bit < 8 * length; bit++) if (isSet(bit)) bytes[bit >> 3]! |= 0x80 >> (bit & 7);
  return bytes;
}

/** These cover all three forms of containers. The key `huge` is too long for a string. */
export const bitmaps: Readonly<Record<string, Buffer>> = {
  sparse: bitmap(10_001, (bit) => bit === 3 || bit === 70_000),
  empty: bitmap(2, () => false),
  dense: bitmap(1875, (bit) => bit % 3 === 0 && bit < 15_000),
  runs: bitmap(37_500, (bit) => bit !== 5 && bit !== 9),
  'short-run': bitmap(13, () => true),
};

const dumps: Readonly<Record<string, string>> = {
  packed: 'HQAREQAAAAIAgmlkA4RuYW1lBf8QEAAAAAMAAAEHAYNhbm4E/xEAk0MXiCEa3Tk=',
  'long-value': 'HwAREQAAAAIAgmlkA4RuYW1lBf/AB8MJQEYBdnbgOQABdnYRABcpEUjlZR8J',
  'long-field': 'HQECAmlkwwlARgFmZuA5AAFmZhAQAAAAAwABAQcBg2FubgT/EQBvHe4iplQ2Rw==',
  'long-both': 'HwECAmlkwwlARgFmZuA5AAFmZsAHwwlARgF2duA5AAF2dhEAE+FsQbOGLYE=',
  sparse: 'IWcRwx8oAQEA4AEABDowAAACoA4AASAHABggAwAaIAMDAwBwEREAiQkYVtewb9E=',
  empty: 'IQIIAAAAAAAAAAARADYMw9U1ihec',
  huge: 'IYAlQL5BwxkeAQEAgAAAASAGATowgAcEBSoAABAgDwEA8hEAug3nllme49E=',
  dense:
    'IUdTw0B9YBwBAQDgAQAEOjAAAAFgDgKHExAgBwJJkiTg/wLh/wfh/wfh/wfh/wfh/wfh/wfhDwcnVeD/AOD/AOD/' +
    'AOD/AOD/AOD/AOD/AOD/AOD/AOD/AOD/AOD/AOD/AOD/AOD/AOD/AOD/AOD/AOD/AOD/AOD/AOD/AOD/AODnAAEA' +
    'ABEA9ESQf8hkOvA=',
  runs:
    'IYAAAJJ8w0BNQF8BAQDgAQANOzAEAB8AAP3/AQD//wIgAwADIAMEBADfky0gIwA7IAMAQSADAEcgAwBNIAMAAyAD' +
    'CAQABgACAAoA9SAxAAAgK+AHBQHfkxEAmEtpsPFL7+4=',
  'short-run': 'IQ3DExsBAQDgAQAHOzAAAAEAAGdABCAFEQC9DhmfgQ5ZFQ==',
};

/** Returns what DUMP gives for one of the keys. */
export const dumpOfKey = (key: string) => Buffer.from(dumps[key]!, 'base64');

/** An RDB file with all the keys. */
export const rdbFile = Buffer.from(
  'UkVESVMwMDE3+glyZWRpcy12ZXIGOC4xMi4y+gpyZWRpcy1iaXRzwED6BWN0aW1lwtjmQmv6CHVzZWQtbWVtwlAo' +
    'EAD6CGFvZi1iYXNlwADyAQICaWTDCUBGAWZm4DkAAWZm8gACAmlkBG5hbWX+APsKACEFZW1wdHkCCAAAAAAAAAAA' +
    'IApsb25nLXZhbHVlAMAHwwlARgF2duA5AAF2diAJbG9uZy1ib3RoAcAHwwlARgF2duA5AAF2diEFZGVuc2VHU8NA' +
    'fWAcAQEA4AEABDowAAABYA4ChxMQIAcCSZIk4P8C4f8H4f8H4f8H4f8H4f8H4f8H4Q8HJ1Xg/wDg/wDg/wDg/wDg' +
    '/wDg/wDg/wDg/wDg/wDg/wDg/wDg/wDg/wDg/wDg/wDg/wDg/wDg/wDg/wDg/wDg/wDg/wDg/wDg5wABAAAhBHJ1' +
    'bnOAAACSfMNATUBfAQEA4AEADTswBAAfAAD9/wEA//8CIAMAAyADBAQA35MtICMAOyADAEEgAwBHIAMATSADAAMg' +
    'AwgEAAYAAgAKAPUgMQAAICvgBwUB35MhBGh1Z2WAJUC+QcMZHgEBAIAAAAEgBgE6MIAHBAUqAAAQIA8BAPIeCmxv' +
    'bmctZmllbGQQEAAAAAMAAQEHAYNhbm4E/x4GcGFja2VkEBAAAAADAAABBwGDYW5uBP8hBnNwYXJzZWcRwx8oAQEA' +
    '4AEABDowAAACoA4AASAHABggAwAaIAMDAwBwESEJc2hvcnQtcnVuDcMTGwEBAOABAAc7MAAAAQAAZ0AEIAX/kjih' +
    '0VMmisE=',
  'base64',
);
