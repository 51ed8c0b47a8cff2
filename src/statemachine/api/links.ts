/** For links between clusters: their settings, the homes of prefixes, and copied keys. */
export { decodePrefix, encodePrefix, isPrefixText, startsWith } from '../bytes/prefixes.js';
export { Form, formText, Mark, memberCommands } from '../parts/links/copied-keys.js';
export { homeRefusal, mayWriteCopied } from '../parts/links/home-rules.js';
export {
  type Home,
  homeIn,
  homePrefix,
  homeText,
  isHome,
  linkPrefix,
  nextVersion,
  ownNameSetting,
  versionSetting,
} from '../parts/links/homes.js';
export {
  changedError,
  type LinkPosition,
  linkApplySpec,
  linkSetSpec,
  type NextPosition,
} from '../parts/links/link-commands.js';
export { positionPrefix } from '../parts/links/link-state.js';
export { packWords } from '../parts/links/packed-words.js';
export {
  type ProtectedAtHome,
  protectedUnder,
} from '../parts/links/protected-at-home.js';
export { isName, isStorable, jsonIn, jsonText } from '../parts/links/stored-texts.js';
