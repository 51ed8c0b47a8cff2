/** For statistics that leave out the client library's own keys. */
export { isLibraryKey } from '../bytes/library-keys.js';
