/** Evaluates the condition of a filter, `[?(...)]`. */
import type { Blocks } from '../tree/blocks.js';
import { Children } from '../tree/children.js';
import { isArray, isContainer, isObject, type Node } from '../tree/nodes.js';
import { INVALID_PATH } from '../tree/refusals.js';
import { compareScalars, type Scalar, scalarOf } from '../tree/scalars.js';
import type { Comparison, Condition, Operator, Path } from './parser.js';

export class Filter {
  private readonly blocks: Blocks;
  /** Finds the one scalar that a path within a condition selects. @throws {Refusal} */
  private readonly resolve: (path: Path) => Scalar;

  constructor(blocks: Blocks, resolve: (path: Path) => Scalar) {
    this.blocks = blocks;
    this.resolve = resolve;
  }

  /**
   * The indexes of the elements of an array that meet a condition. Those of the left side of `||` come first. Any other
   * value is tested itself, and has index 0.
   *
   * @throws {Refusal} For a member of a scalar, or a path that does not select one scalar.
   */
  select(condition: Condition, node: Node): number[] {
    if (condition.kind === 'has') {
      if (!isContainer(node)) throw INVALID_PATH;
      return this.where(node, (value) => this.member(value, condition.name) !== null);
    }
    if (condition.kind === 'compare') {
      const { operand } = condition;
      const value = 'path' in operand ? this.resolve(operand.path) : operand.value;
      // valkey-json looks into an array member only for the elements of an array.
      if (condition.element !== null && !isArray(node)) return [];
      return this.where(node, (subject) => this.holds(condition, subject, value));
    }
    return condition.operands
      .map((operand) => this.select(operand, node))
      .reduce((left, right) => {
        if (condition.kind === 'or') return [...new Set(left.concat(right))];
        const both = new Set(right);
        return left.filter((index) => both.has(index));
      });
  }

  private where(node: Node, test: (value: Node) => boolean): number[] {
    if (!isArray(node)) return test(node) ? [0] : [];
    const indexes: number[] = [];
    for (const elements = new Children(this.blocks, node); elements.next(); ) {
      if (test(elements)) indexes.push(elements.index);
    }
    return indexes;
  }

  private holds({ element, name, operator }: Comparison, subject: Node, value: Scalar): boolean {
    const node = name === null ? subject : this.member(subject, name);
    if (node === null) return false;
    if (element === null) return compares(node, operator, value);
    if (!isArray(node)) return false;
    const elements = new Children(this.blocks, node);
    if (element === 'any') {
      while (elements.next()) if (compares(elements, operator, value)) return true;
      return false;
    }
    const index = element < 0 ? element + this.blocks.countOf(node) : element;
    return index >= 0 && elements.seek(index) && compares(elements, operator, value);
  }

  private member(node: Node, name: Node): Node | null {
    if (!isObject(node)) return null;
    const members = new Children(this.blocks, node);
    return members.find(name) ? members : null;
  }
}

/** Values of different types are neither equal nor unequal, and null is only equal to null. */
function compares(node: Node, operator: Operator, value: Scalar): boolean {
  if (isContainer(node)) return false;
  const order = compareScalars(scalarOf(node), value);
  if (operator === '==') return order === 0;
  if (value === null) return false;
  if (operator === '!=') return order < 0 || order > 0;
  if (operator === '<') return order < 0;
  if (operator === '>') return order > 0;
  return operator === '<=' ? order <= 0 : order >= 0;
}
