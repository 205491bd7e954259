// index.html loads Debian's Chart.js as a global. The npm package of the same version supplies only its types.
declare const Chart: typeof import("chart.js").Chart;
