// The difference of two lists of lines: Myers' greedy algorithm (An O(ND) Difference Algorithm,
// 1986). Independent of pages.

/** @typedef {{kind: "same" | "added" | "removed", line: string}} Line */

const EDITS_MAX = 2000;

/**
 * Beyond EDITS_MAX edits, all old lines count as removed and all new ones as added.
 * @param {string[]} before
 * @param {string[]} after
 * @returns {Line[]}
 */
export function diff(before, after) {
  let begin = 0;
  while (begin < before.length && begin < after.length && before[begin] === after[begin]) ++begin;
  let a = before.length;
  let b = after.length;
  while (a > begin && b > begin && before[a - 1] === after[b - 1]) {
    --a;
    --b;
  }
  /** @param {string} line */
  const same = (line) => /** @type {Line} */ ({ kind: "same", line });
  return [
    ...before.slice(0, begin).map(same),
    ...edits(before.slice(begin, a), after.slice(begin, b)),
    ...before.slice(a).map(same),
  ];
}

/**
 * @param {string[]} a
 * @param {string[]} b
 * @returns {Line[]}
 */
function edits(a, b) {
  const trace = shortest(a, b);
  if (trace) return walk(a, b, trace);
  return [
    ...a.map((line) => /** @type {Line} */ ({ kind: "removed", line })),
    ...b.map((line) => /** @type {Line} */ ({ kind: "added", line })),
  ];
}

/**
 * Whether the path to diagonal k comes from above: the furthest points lie at k + size of the list.
 * @param {Int32Array} furthest
 * @param {number} k
 * @param {number} count
 */
const isDown = (furthest, k, count) => {
  const middle = (furthest.length - 1) / 2;
  return k === -count || (k !== count && furthest[middle + k - 1] < furthest[middle + k + 1]);
};

/**
 * The furthest points before each edit, up to the one that reaches the end; of each only the
 * diagonals that it can know.
 * @param {string[]} a
 * @param {string[]} b
 * @returns {Int32Array[] | null}
 */
function shortest(a, b) {
  const trace = [];
  let furthest = new Int32Array(3);
  for (let count = 0; count <= Math.min(a.length + b.length, EDITS_MAX); ++count) {
    trace.push(furthest);
    const middle = count + 1;
    const next = new Int32Array(2 * (middle + 1) + 1).fill(-1);
    next.set(furthest, 1);
    for (let k = -count; k <= count; k += 2) {
      let x = isDown(furthest, k, count) ? furthest[middle + k + 1] : furthest[middle + k - 1] + 1;
      while (x < a.length && x - k < b.length && a[x] === b[x - k]) ++x;
      next[middle + 1 + k] = x;
      if (x >= a.length && x - k >= b.length) return trace;
    }
    furthest = next;
  }
  return null;
}

/**
 * @param {string[]} a
 * @param {string[]} b
 * @param {Int32Array[]} trace
 */
function walk(a, b, trace) {
  /** @type {Line[]} */
  const lines = [];
  let x = a.length;
  let y = b.length;
  for (let count = trace.length - 1; count >= 0; --count) {
    const furthest = trace[count];
    const k = x - y;
    const down = isDown(furthest, k, count);
    const before = down ? k + 1 : k - 1;
    const fromX = count === 0 ? 0 : furthest[count + 1 + before];
    const fromY = count === 0 ? 0 : fromX - before;
    while (x > fromX && y > fromY && a[x - 1] === b[y - 1]) {
      lines.push({ kind: "same", line: a[--x] });
      --y;
    }
    if (count === 0) break;
    if (down) lines.push({ kind: "added", line: b[--y] });
    else lines.push({ kind: "removed", line: a[--x] });
  }
  return lines.reverse();
}
