"use strict";
// Step charts over time, as inline SVG.
const CHART = { height: 220, left: 56, right: 24, top: 10, bottom: 26 };

function shape(tag, attributes, ...children) {
  const made = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.append(...children);
  return made;
}

/** Up to six round numbers in a range, at least `least` apart. */
function ticks(low, high, least) {
  const rough = Math.max(least, (high - low) / 5);
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = power * [1, 2, 5, 10].find((factor) => factor * power >= rough);
  const first = Math.ceil(low / step);
  return [0, 1, 2, 3, 4, 5].map((k) => +((first + k) * step).toPrecision(12)).filter((tick) => tick <= high);
}

const stroked = (line, d) =>
  shape("path", { d, style: `stroke: var(${line.colour})`, "stroke-dasharray": line.dash ?? "none" });

function stepChart({ lines, values: [seconds, ...series] }, range, width) {
  const known = series.flat().filter((value) => value !== null).sort((a, b) => a - b);
  const [low, high] = range(known[0], known.at(-1));
  const [start, end] = [seconds[0], Math.max(seconds.at(-1), seconds[0] + 0.001)];
  const { height, left, right, top, bottom } = CHART;
  const x = (time) => left + ((time - start) / (end - start)) * (width - left - right);
  const y = (value) => top + ((high - value) / (high - low)) * (height - top - bottom);
  const steps = (values) =>
    values.map((value, k) => {
      if (value === null) return "";
      return k && values[k - 1] !== null ? `H${x(seconds[k])}V${y(value)}` : `M${x(seconds[k])} ${y(value)}h1`;
    });
  return shape(
    "svg",
    { viewBox: `0 0 ${width} ${height}` },
    ...ticks(low, high, 1).flatMap((tick) => [
      shape("line", { x1: left, x2: width - right, y1: y(tick), y2: y(tick) }),
      shape("text", { x: left - 6, y: y(tick) + 4, "text-anchor": "end" }, tick),
    ]),
    ...ticks(start, end, 0.001).map((tick) =>
      shape("text", { x: x(tick), y: height - 6, "text-anchor": "middle" }, `${tick} s`),
    ),
    ...lines.map((line, k) => stroked(line, steps(series[k]).join(""))),
  );
}

/**
 * Draw a chart for each item {name, spoken, lines: [{label, colour, dash}], values}. `values` holds the times,
 * then one list per line. `range` maps the smallest and largest value to the limits of the y axis.
 */
function charted(container, items, range) {
  const places = items.map(({ name, spoken, lines }) => {
    const place = element("div", { role: "img", "aria-label": spoken });
    const keys = lines.map((line) =>
      element("span", {}, shape("svg", { width: 26, height: 8 }, stroked(line, "M0 4H20")), line.label),
    );
    const legend = element("p", { class: "legend" }, keys);
    container.append(element("figure", {}, element("figcaption", {}, name), place, legend));
    return place;
  });
  const draw = () =>
    places.forEach((place, k) => place.replaceChildren(stepChart(items[k], range, place.clientWidth)));
  draw();
  addEventListener("resize", draw);
}
