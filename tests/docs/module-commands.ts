/** The text about module commands in docs/commands.md. The specs of these commands have no arguments or summary. */

/** Each command's description, by its syntax. */
export const DESCRIPTIONS: Readonly<Record<string, string>> = {
  'JSON.ARRAPPEND key path json [json ...]': 'Appends values to the matching arrays.',
  'JSON.ARRINDEX key path json [start [end]]':
    'Finds the first index of a value in the matching arrays.',
  'JSON.ARRINSERT key path index json [json ...]':
    'Inserts values before an index in the matching arrays.',
  'JSON.ARRLEN key [path]': 'Counts the elements of the matching arrays.',
  'JSON.ARRPOP key [path [index]]':
    'Pops an element, by default the last, from the matching arrays.',
  'JSON.ARRTRIM key path start end': 'Trims the matching arrays to an index range.',
  'JSON.CLEAR key [path]': 'Resets the matching values to empty, 0 or false.',
  'JSON.DEBUG DEPTH key': "Returns a document's nesting depth.",
  'JSON.DEBUG FIELDS key [path]': 'Counts the values nested in each match.',
  'JSON.DEBUG HELP': 'Lists the subcommands of JSON.DEBUG.',
  'JSON.DEBUG KEYTABLE-CHECK':
    'Counts the object members and distinct member names in all documents.',
  'JSON.DEBUG KEYTABLE-DISTRIBUTION count':
    'Returns an empty array, because there is no shared table of member names.',
  'JSON.DEBUG MAX-DEPTH-KEY': 'Scans the database for the most deeply nested document.',
  'JSON.DEBUG MAX-SIZE-KEY': 'Scans the database for the largest document.',
  'JSON.DEBUG MEMORY key [path]': 'Returns how many bytes valkey-json would need for each match.',
  'JSON.DEBUG TEST-SHARED-API key path':
    'Returns the JSON text that other modules receive for a path.',
  'JSON.DEL key [path]': 'Deletes the matching values, or the whole document.',
  'JSON.FORGET key [path]': 'The same as JSON.DEL.',
  'JSON.GET key [INDENT text] [NEWLINE text] [SPACE text] [NOESCAPE] [path ...]':
    'Returns the matching values as JSON text.',
  'JSON.MERGE key path json': 'Applies an RFC 7396 merge patch to the matching values.',
  'JSON.MGET key [key ...] path': 'Reads the same path from several documents.',
  'JSON.MSET key path json [key path json ...]': 'Applies several JSON.SET updates atomically.',
  'JSON.NUMINCRBY key path number': 'Increments the matching numbers.',
  'JSON.NUMMULTBY key path number': 'Multiplies the matching numbers.',
  'JSON.NUMPOWBY key path number': 'Raises the matching numbers to a power.',
  'JSON.OBJKEYS key [path]': 'Lists the member names of the matching objects.',
  'JSON.OBJLEN key [path]': 'Counts the members of the matching objects.',
  'JSON.RESP key [path]': 'Returns the matching values as nested RESP replies.',
  'JSON.SET key path json [NX | XX]': 'Stores a document, or sets values inside one.',
  'JSON.STRAPPEND key [path] json-string': 'Appends to the matching strings.',
  'JSON.STRLEN key [path]': 'Returns the lengths of the matching strings.',
  'JSON.TOGGLE key [path]': 'Negates the matching booleans.',
  'JSON.TYPE key [path]': 'Returns the JSON types of the matching values.',

  'BF.ADD key item': 'Adds an item, creating the filter if necessary.',
  'BF.CARD key': 'Counts the items that were added to a filter.',
  'BF.DEBUG key': 'Reports the size, capacity and error rate of each sub-filter.',
  'BF.EXISTS key item': 'Checks whether an item is probably present.',
  'BF.INFO key [CAPACITY | SIZE | FILTERS | ITEMS | ERROR | EXPANSION | TIGHTENING | MAXSCALEDCAPACITY]':
    "Returns one or all of a filter's properties.",
  'BF.INSERT key [CAPACITY n] [ERROR rate] [EXPANSION n | NONSCALING] [TIGHTENING ratio] [SEED bytes] [VALIDATESCALETO n] [NOCREATE] [ITEMS item ...]':
    'Like BF.MADD, with options for creating the filter.',
  'BF.LOAD key data': 'Creates a filter from the serialized form that AOF rewrites use.',
  'BF.MADD key item [item ...]': 'Adds several items, creating the filter if necessary.',
  'BF.MEXISTS key item [item ...]': 'Checks which of the given items are probably present.',
  'BF.RESERVE key error-rate capacity [EXPANSION n | NONSCALING]':
    'Creates an empty filter with a given false-positive rate and capacity.',

  'FT.AGGREGATE index query [LOAD <* | count field ...>] [options] [stage ...]':
    'Runs a query, then groups, transforms, filters or sorts the matches.',
  'FT.ALIASADD alias index': 'Gives an index an additional name.',
  'FT.ALIASDEL alias': 'Removes an alias.',
  'FT.ALIASUPDATE alias index': 'Points an alias at an index, creating the alias if necessary.',
  'FT.ALTER index SCHEMA ADD field type [options] ...':
    'Adds fields to an index and reindexes its keys.',
  'FT.CREATE index [ON <HASH | JSON>] [PREFIX count prefix ...] [options] SCHEMA field [AS alias] type [options] ...':
    'Defines an index on hashes or JSON documents.',
  'FT.CURSOR <READ | DEL> index cursor [COUNT n]':
    'Fetches more rows from an aggregation cursor, or closes it. COUNT is only for READ.',
  'FT.DROPINDEX index [DD]': 'Drops an index. DD also deletes its documents.',
  'FT.EXPLAIN index query [options]': 'Shows how a query is parsed.',
  'FT.EXPLAINCLI index query [options]': 'Like FT.EXPLAIN, but returns an array of lines.',
  'FT.INFO index [LOCAL | PRIMARY | CLUSTER]':
    "Reports an index's definition, size and backfill state.",
  'FT.PROFILE index <SEARCH | AGGREGATE> [LIMITED] QUERY query [options]':
    'Runs a query and returns its reply with timings.',
  'FT.SEARCH index query [NOCONTENT] [RETURN count field ...] [SORTBY field [ASC | DESC]] [LIMIT first count] [options]':
    'Finds documents by text, tag, numeric range or vector similarity.',
  'FT.TAGVALS index field': 'Lists the distinct values of a tag field.',
  'FT._ALIASLIST': 'Lists the index aliases.',
  'FT._LIST': 'Lists the indexes in the selected database.',

  'TS.ADD key timestamp value [ON_DUPLICATE policy] [options]':
    'Adds a sample, creating the series if necessary.',
  'TS.ALTER key [options]': 'Changes the options of a series.',
  'TS.CREATE key [options]': 'Creates an empty series.',
  'TS.CREATERULE source destination AGGREGATION aggregator milliseconds [alignment]':
    'Adds a compaction rule, which downsamples one series into another.',
  'TS.DECRBY key amount [TIMESTAMP timestamp] [options]':
    'Stores a sample with the last value minus an amount.',
  'TS.DEL key from to': 'Deletes the samples in a time range.',
  'TS.DELETERULE source destination': 'Removes the compaction rule between two series.',
  'TS.GET key [LATEST]': 'Returns the newest sample.',
  'TS.INCRBY key amount [TIMESTAMP timestamp] [options]':
    'Stores a sample with the last value plus an amount.',
  'TS.INFO key [DEBUG]': 'Returns the properties of a series.',
  'TS.MADD key timestamp value [key timestamp value ...]': 'Adds samples to existing series.',
  'TS.MGET [LATEST] [WITHLABELS | SELECTED_LABELS name ...] FILTER filter ...':
    'Returns the newest sample of each series whose labels match.',
  'TS.MRANGE from to [options] FILTER filter ... [GROUPBY label REDUCE aggregator]':
    'Reads a time range from each series whose labels match.',
  'TS.MREVRANGE from to [options] FILTER filter ... [GROUPBY label REDUCE aggregator]':
    'Like TS.MRANGE, but newest first.',
  'TS.QUERYINDEX filter [filter ...]': 'Lists the keys of the series whose labels match.',
  'TS.RANGE key from to [options]': 'Returns the samples in a time range, optionally aggregated.',
  'TS.REVRANGE key from to [options]': 'Like TS.RANGE, but newest first.',

  'BF.LOADCHUNK key iterator data': 'Imports a Bloom filter that BF.SCANDUMP exported.',
  'BF.SCANDUMP key iterator': 'Exports a Bloom filter for another valkey-ts server.',
  'CF.ADD key item': 'Adds an item, creating the cuckoo filter if necessary.',
  'CF.ADDNX key item': 'Like CF.ADD, but skips an item that is probably present.',
  'CF.COUNT key item': 'Estimates how many times a cuckoo filter contains an item.',
  'CF.DEL key item': 'Removes one occurrence of an item from a cuckoo filter.',
  'CF.EXISTS key item': 'Checks whether a cuckoo filter probably contains an item.',
  'CF.INFO key': 'Returns the properties of a cuckoo filter.',
  'CF.INSERT key [CAPACITY n] [NOCREATE] ITEMS item [item ...]':
    'Adds several items, with options for creating the cuckoo filter.',
  'CF.INSERTNX key [CAPACITY n] [NOCREATE] ITEMS item [item ...]':
    'Like CF.INSERT, but skips items that are probably present.',
  'CF.LOADCHUNK key iterator data': 'Imports a cuckoo filter that CF.SCANDUMP exported.',
  'CF.MEXISTS key item [item ...]': 'Like CF.EXISTS, for several items.',
  'CF.RESERVE key capacity [BUCKETSIZE n] [MAXITERATIONS n] [EXPANSION n]':
    'Creates an empty cuckoo filter with a given capacity.',
  'CF.SCANDUMP key iterator': 'Exports a cuckoo filter for another valkey-ts server.',
  'CMS.INCRBY key item n [item n ...]':
    'Increments items in a count-min sketch and returns their new estimates.',
  'CMS.INFO key': 'Returns the properties of a count-min sketch.',
  'CMS.INITBYDIM key width depth': 'Creates a count-min sketch with a given width and depth.',
  'CMS.INITBYPROB key error probability':
    'Creates a count-min sketch that is sized for an error bound.',
  'CMS.MERGE key count source [source ...] [WEIGHTS n ...]':
    'Replaces a count-min sketch with the weighted sum of the sources.',
  'CMS.QUERY key item [item ...]': 'Estimates the counts of items in a count-min sketch.',
  'TDIGEST.ADD key value [value ...]': 'Records values in a t-digest.',
  'TDIGEST.BYRANK key rank [rank ...]':
    'Estimates the value at each rank, counted from the lowest.',
  'TDIGEST.BYREVRANK key rank [rank ...]':
    'Estimates the value at each rank, counted from the highest.',
  'TDIGEST.CDF key value [value ...]': 'Estimates the fraction of observations below each value.',
  'TDIGEST.CREATE key [COMPRESSION n]': 'Creates an empty t-digest.',
  'TDIGEST.INFO key': 'Returns the properties of a t-digest.',
  'TDIGEST.MAX key': 'Returns the highest recorded value.',
  'TDIGEST.MERGE key count source [source ...] [COMPRESSION n] [OVERRIDE]':
    'Adds the sources to a t-digest. OVERRIDE replaces its contents.',
  'TDIGEST.MIN key': 'Returns the lowest recorded value.',
  'TDIGEST.QUANTILE key quantile [quantile ...]': 'Estimates the value at each quantile.',
  'TDIGEST.RANK key value [value ...]':
    'Estimates the rank of each value, counted from the lowest.',
  'TDIGEST.RESET key': 'Empties a t-digest.',
  'TDIGEST.REVRANK key value [value ...]':
    'Estimates the rank of each value, counted from the highest.',
  'TDIGEST.TRIMMED_MEAN key low high': 'Estimates the mean of the values between two quantiles.',
  'TOPK.ADD key item [item ...]':
    'Counts items and returns any that they displace from the Top-K list.',
  'TOPK.COUNT key item [item ...]': 'Estimates the counts of items in a Top-K sketch.',
  'TOPK.INCRBY key item n [item n ...]': 'Like TOPK.ADD, with an increment for each item.',
  'TOPK.INFO key': 'Returns the properties of a Top-K sketch.',
  'TOPK.LIST key [WITHCOUNT]': 'Lists the most frequent items.',
  'TOPK.QUERY key item [item ...]': 'Checks which of the given items are on the Top-K list.',
  'TOPK.RESERVE key k [width depth decay]':
    'Creates a sketch that tracks the k most frequent items.',
};

/** Commands that a module declares only so that it can reply with an error. */
export const UNSUPPORTED = [
  'JSON.DEBUG KEYTABLE-CORRUPT',
  'FT.ADD',
  'FT.CONFIG',
  'FT.DEL',
  'FT.DICTADD',
  'FT.DICTDEL',
  'FT.DICTDUMP',
  'FT.DROP',
  'FT.GET',
  'FT.HYBRID',
  'FT.MGET',
  'FT.SPELLCHECK',
  'FT.SUGADD',
  'FT.SUGDEL',
  'FT.SUGGET',
  'FT.SUGLEN',
  'FT.SYNDUMP',
  'FT.SYNUPDATE',
  'FT._DEBUG',
];
