// A small graph of the last minutes. It keeps its points across pages while the console is open.
// Independent of what they measure.
import { h, number } from "./page.js";

const POINTS_MAX = 150;
/** With fewer points, the graph does not fill its width. */
const POINTS_MIN = 20;
const WIDTH = 150;
const HEIGHT = 36;
const SVG = "http://www.w3.org/2000/svg";

/** @param {number} value */
const short = (value) => number(value >= 100 ? Math.round(value) : Math.round(value * 10) / 10);

export class Graph {
  /** @type {number[]} */
  #points = [];
  #line = document.createElementNS(SVG, "path");
  #now = h("b");
  #most = h("span", { class: "dim" });

  /**
   * @param {string} label
   * @param {string} unit
   */
  constructor(label, unit) {
    this.unit = unit;
    const picture = document.createElementNS(SVG, "svg");
    picture.setAttribute("viewBox", `0 -2 ${WIDTH} ${HEIGHT + 4}`);
    picture.setAttribute("preserveAspectRatio", "none");
    picture.setAttribute("aria-hidden", "true");
    picture.append(this.#line);
    this.element = h(
      "figure",
      { class: "graph" },
      h("figcaption", {}, h("span", { class: "dim" }, label), this.#now),
      picture,
      this.#most,
    );
  }

  /** @param {number} value */
  add(value) {
    this.#points.push(value);
    if (this.#points.length > POINTS_MAX) this.#points.shift();
    const most = Math.max(...this.#points);
    const step = WIDTH / (Math.max(this.#points.length, POINTS_MIN) - 1);
    const begin = WIDTH - (this.#points.length - 1) * step;
    /** @param {number} point */
    const height = (point) => (HEIGHT * (1 - point / (most || 1))).toFixed(1);
    this.#line.setAttribute(
      "d",
      this.#points
        .map(
          (point, at) =>
            `${at === 0 ? "M" : "L"}${(begin + at * step).toFixed(1)} ${height(point)}`,
        )
        .join(""),
    );
    this.#now.textContent = `${short(value)} ${this.unit}`;
    this.#most.textContent = `≤ ${short(most)}`;
  }
}
