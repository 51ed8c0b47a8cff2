/** Filters that RedisBloom 2.8 has dumped after it got `sampleItems`. */
const payloadOf = (...parts: string[]) => Buffer.from(parts.join(''), 'base64').toString('latin1');

export const sampleItems = Array.from({ length: 10 }, (_, at) => 'member '.repeat(at % 4) + at);

/** From `BF.RESERVE key 0.01 4 EXPANSION 40`. Its second layer is compressed. */
export const grownFilter = payloadOf(
  'B4EwFuWiib74BAIKAgICBQIoAgQEexSuR+F6dD8CCATphi+yNQ4mQAJAQAIABQgkYTC2JGljMAIEAkCgBHsUrkfhemQ/',
  'AgkESvfUnt7wKEACSAACAAXDQItBAAQIAAAAASABQAAAgEAEoAAAAeADDCAAgCEFIAAABAAIIA6AAAMhAAAQYAkAQCAI',
  'ABFgCQAAQB7gASEgLuABAAEBAuABC0AAABAgVYA/oAACAgGBoAkgUiCAQDwgWgIAAGAgA2B9IDFAAuANAAAEYHcAAeAA',
  'UiA6QEHgABEABCA8AAAgg6AGIIABQAACBgAOAAn71UxZG+l7',
);

/** With the hashes of 32 bits and the sizes of the first versions of RedisBloom. */
export const earlyFilter = payloadOf(
  'B4EwFuWiib74BAIKAgICAAICAgQEexSuR+F6dD8CCATphi+yNQ4mQAJAQAIGBQgfIqIIMqAC4gIEAgoEexSuR+F6ZD8C',
  'CQRK99Se3vAoQAJAgAIHBRCkEAE0egMMEAHshwhCQZIPAgYADgBJgHXMe/d0BQ==',
);
