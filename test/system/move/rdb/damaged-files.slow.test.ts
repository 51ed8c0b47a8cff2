/** Files of other programs that are cut or changed end with a clear error, in bounded memory. */
import { beforeEach, it } from 'vitest';
import { needsOutsideData } from '../../../harness/outside-data.js';
import { expectClearErrors, expectSameInPieces } from '../../../move/rdb/damage.js';
import { publicFiles, readPublicFile } from './public-files.js';

const small = publicFiles.map(readPublicFile).filter(({ length }) => length < 10_000);
beforeEach((context) => needsOutsideData(context));

it('reads the same records, wherever the file is cut into pieces', () => expectSameInPieces(small));

it('ends with a clear error for any change of a file', () => expectClearErrors(small));
