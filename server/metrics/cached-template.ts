/**
 * A tag for template strings that returns its previous result while the values are the same.
 *
 * INFO has about 200 fields, and few of them change between two calls. Comparing values is much cheaper than printing
 * and joining them again. The cache has one entry for each template in the source.
 */

type Value = string | number | bigint;

export type TemplateTag = (texts: TemplateStringsArray, ...values: Value[]) => string;

interface Rendering {
  values: readonly Value[];
  /** Each value with the text before it, and then the last text. */
  readonly parts: string[];
  result: string;
}

export function cachedTemplate(): TemplateTag {
  const renderings = new Map<TemplateStringsArray, Rendering>();
  return (texts, ...values) => {
    const last = renderings.getOrInsertComputed(texts, withoutValues);
    let hasChanged = false;
    for (let i = 0; i < values.length; i++) {
      if (values[i] === last.values[i]) continue;
      last.parts[i] = `${texts[i]}${values[i]}`;
      hasChanged = true;
    }
    if (hasChanged) {
      last.values = values;
      last.result = last.parts.join('');
    }
    return last.result;
  };
}

function withoutValues(texts: TemplateStringsArray): Rendering {
  return { values: [], parts: [...texts], result: texts.join('') };
}
