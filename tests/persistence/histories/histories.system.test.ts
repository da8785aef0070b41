/** Every state that a short history reaches survives DUMP and RESTORE, an RDB file, an AOF rewrite and propagation. */
import t from 'tap';
import { runSize } from '../../helpers/long-run.js';
import { CORE_DOMAINS } from './core-domains.js';
import { testDomains } from './enumeration.js';
import { MODULE_DOMAINS } from './module-domains.js';

testDomains(t, [...CORE_DOMAINS, ...MODULE_DOMAINS], runSize(0, 1));
