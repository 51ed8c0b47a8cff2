/** Bugs of links between clusters, which runs of linked clusters find. */
import { Homes } from '../../../../src/statemachine/parts/links/homes.js';
import { type Inside, type Plant, replace } from './plant.js';

const copyAcceptsWrites = replace(
  Homes,
  'use',
  (use: Inside) =>
    function (this: Homes, settings: Inside) {
      use.call(this, settings);
      this.elsewhere = [];
    },
);

export const linkBugs = {
  'a copy accepts writes': copyAcceptsWrites,
} satisfies Record<string, Plant>;
