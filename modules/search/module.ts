/** The search module: compatible with valkey-search 1.2.1. */
import type { Module } from '../module.js';
import { INDEX_COMMANDS } from './index-commands.js';
import { QUERY_COMMANDS } from './query-commands.js';
import { SearchState } from './state.js';
import { PARAMETERS, type SearchSettings } from './syntax/settings.js';

export const search: Module<SearchSettings, SearchState> = {
  name: 'search',
  // valkey-search counts in hexadecimal.
  version: 0x10201,
  aclCategory: 'search',
  parameters: PARAMETERS,
  commands: [...INDEX_COMMANDS, ...QUERY_COMMANDS],
  attach: (host) => new SearchState(host),
};
