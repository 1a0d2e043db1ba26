interface TreeNode<T> {
  /** The characters between the parent and this node. Empty only for the root. */
  label: string;
  value?: T | undefined;
  /** By the first character of their label. */
  children: Map<string, TreeNode<T>>;
}

/**
 * A map from prefixes to values, as a radix tree. Finding the prefixes of a key takes time in
 * proportion to the length of the key, however many prefixes the tree holds.
 */
export class PrefixTree<T> {
  readonly #root: TreeNode<T> = { label: "", children: new Map() };

  get(prefix: string): T | undefined {
    const { node, length } = this.#walk(prefix);
    return length === prefix.length ? node.value : undefined;
  }

  set(prefix: string, value: T): void {
    const { node, length } = this.#walk(prefix);
    const rest = prefix.slice(length);
    if (rest === "") {
      node.value = value;
      return;
    }

    const sibling = node.children.get(rest.charAt(0));
    if (sibling === undefined) {
      node.children.set(rest.charAt(0), { label: rest, value, children: new Map() });
      return;
    }

    // Split the sibling's label where the new prefix ends or diverges from it.
    let sharedLength = 1;
    while (sharedLength < rest.length && rest[sharedLength] === sibling.label[sharedLength]) {
      sharedLength++;
    }
    sibling.label = sibling.label.slice(sharedLength);
    const children = new Map([[sibling.label.charAt(0), sibling]]);
    node.children.set(rest.charAt(0), { label: rest.slice(0, sharedLength), children });
    this.set(prefix, value);
  }

  delete(prefix: string): void {
    const path: TreeNode<T>[] = [];
    const { node, length } = this.#walk(prefix, (visited) => path.push(visited));
    if (length !== prefix.length) {
      return;
    }

    node.value = undefined;
    compact(node, path.at(-2));
    compact(path.at(-2), path.at(-3));
  }

  /** Visits the value of every prefix of `key`, including the empty prefix and the key itself. */
  forEachPrefixOf(key: string, visit: (value: T) => void): void {
    this.#walk(key, ({ value }) => {
      if (value !== undefined) {
        visit(value);
      }
    });
  }

  /** Descends to the deepest node that is a prefix of `text`, and returns that prefix's length. */
  #walk(text: string, visit?: (node: TreeNode<T>) => void): { node: TreeNode<T>; length: number } {
    let node = this.#root;
    let length = 0;

    while (true) {
      visit?.(node);
      const child = node.children.get(text.charAt(length));
      if (child === undefined || !text.startsWith(child.label, length)) {
        return { node, length };
      }
      node = child;
      length += child.label.length;
    }
  }
}

/** Removes a node that has neither a value nor several children. The root always stays. */
function compact<T>(node: TreeNode<T> | undefined, parent: TreeNode<T> | undefined): void {
  if (node === undefined || parent === undefined) {
    return;
  }
  if (node.value !== undefined || node.children.size > 1) {
    return;
  }

  const [onlyChild] = node.children.values();
  if (onlyChild === undefined) {
    parent.children.delete(node.label.charAt(0));
  } else {
    onlyChild.label = node.label + onlyChild.label;
    parent.children.set(node.label.charAt(0), onlyChild);
  }
}
