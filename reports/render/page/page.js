'use strict';
(() => {
  const root = document.documentElement;
  const css = (name) => getComputedStyle(root).getPropertyValue('--' + name).trim();
  const charts = []; // {at, option}: redrawn when the color scheme or the selection changes
  const dashes = ['solid', 'dashed', 'dotted', 'dashDot'];

  const time = (s) => {
    for (const [unit, size] of [['s', 1], ['ms', 1e-3], ['µs', 1e-6]]) if (s >= size) return +(s / size).toPrecision(4) + ' ' + unit;
    return +(s / 1e-9).toPrecision(4) + ' ns';
  };
  const bytes = (n) => {
    const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
    let u = 0;
    while (n >= 1024 && u < units.length - 1) { n /= 1024; u++; }
    return +n.toPrecision(4) + ' ' + units[u];
  };
  const escape = (s) => String(s).replace(/[&<>"']/g, (c) => '&#' + c.charCodeAt(0) + ';');
  const colour = (scope) => css(scope) || css('pairs');
  const base = () => ({
    animation: false, textStyle: { fontFamily: getComputedStyle(document.body).fontFamily, color: css('ink') }, aria: { enabled: false },
    tooltip: { backgroundColor: css('card'), borderColor: css('line'), textStyle: { color: css('ink') }, confine: true },
  });
  const axis = (more) => Object.assign({
    axisLine: { lineStyle: { color: css('soft') } }, axisLabel: { color: css('soft'), hideOverlap: true },
    splitLine: { lineStyle: { color: css('line') } }, nameTextStyle: { color: css('soft') },
  }, more);

  // The legend may wrap, so the chart begins below its last line.
  const names = (series) => [...new Set(series.map((s) => s.name))].filter((n) => !n.endsWith(' ceiling')); // the caption explains the ceilings
  const legend = (at, series) => ({ type: 'plain', top: 0, left: 0, itemGap: 12, textStyle: { color: css('ink'), fontSize: 12 }, data: names(series) });
  const legendHeight = (at, series) => {
    let lines = 1, x = 0;
    for (const n of names(series)) {
      const w = 50 + 7 * n.length;
      if (x + w > at.clientWidth && x > 0) { lines++; x = 0; }
      x += w;
    }
    return 10 + 28 * lines;
  };

  // whisker draws the interval [x, low, high].
  const whisker = (stroke) => (params, api) => {
    const lo = api.coord([api.value(0), api.value(1)]), hi = api.coord([api.value(0), api.value(2)]);
    const line = (x1, y1, x2, y2) => ({ type: 'line', shape: { x1, y1, x2, y2 }, style: { stroke, lineWidth: 1.5 } });
    return { type: 'group', children: [line(lo[0], lo[1], hi[0], hi[1]), line(lo[0] - 4, lo[1], lo[0] + 4, lo[1]), line(hi[0] - 4, hi[1], hi[0] + 4, hi[1])] };
  };

  // sizeTicks marks every second power of two, so that a reader can tell where one side overtakes another.
  const sizeTicks = () => {
    const customValues = Array.from({ length: 21 }, (_, i) => 4 ** i);
    return { splitLine: { show: false }, axisTick: { customValues }, axisLabel: { color: css('soft'), formatter: bytes, hideOverlap: true, customValues } };
  };

  // changes returns the chart of each side's change of speed against size.
  function changes(at, data) {
    const series = [], ends = data.changes.flatMap((p) => [p.from, p.to]), min = Math.min(...ends) / 2, max = Math.max(...ends) * 2;
    const percent = (v) => (v > 0 ? '+' : '') + +(100 * v).toPrecision(3) + ' %';
    data.series.forEach((c, side) => {
      const points = data.changes.filter((p) => p.side === side), color = colour(c.scope), name = c.name;
      if (!points.length) return;
      const x = (p) => Math.sqrt(p.from * p.to) * 2 ** (0.6 * (side / data.series.length - 0.5)); // side by side, so that intervals do not overlap
      const ranges = points.some((p) => p.from < p.to);
      series.push({
        name, type: 'line', symbol: 'circle', symbolSize: 8, showAllSymbol: true, lineStyle: { color, width: ranges ? 0 : 1.5 }, itemStyle: { color }, z: 3,
        data: points.map((p) => ({ value: [x(p), p.change], text: p.text, symbol: p.untested ? 'triangle' : undefined,
          itemStyle: p.significant ? undefined : { color: css('card'), borderColor: color, borderWidth: 1.5 } })),
      }, {
        name, type: 'custom', silent: true, encode: { x: 0, y: [1, 2] }, renderItem: whisker(color), data: points.filter((p) => p.range).map((p) => [x(p), ...p.range]),
      }, {
        name, type: 'line', silent: true, showSymbol: false, lineStyle: { color, width: 1.5 }, data: points.flatMap((p) => [[p.from, p.change], [p.to, p.change], [p.to, null]]),
      });
    });
    return Object.assign(base(), {
      tooltip: Object.assign(base().tooltip, { trigger: 'item', formatter: (p) => escape(p.data.text) }),
      legend: legend(at, series),
      grid: { left: 72, right: 24, top: legendHeight(at, series), bottom: 44 },
      xAxis: axis({ type: 'log', logBase: 2, min, max, name: 'size', nameLocation: 'middle', nameGap: 28, axisLine: { onZero: true, lineStyle: { color: css('ink') } }, ...sizeTicks() }),
      yAxis: axis({ type: 'value', axisLabel: { color: css('soft'), formatter: percent } }),
      series,
    });
  }

  // sizes returns the chart of busbw or time against size, with intervals and ceilings.
  function sizes(at, data, y) {
    const bus = y === 'bus', used = {}, series = [];
    const seen = data.series.flatMap((c) => c.points.map((p) => p.bytes)).filter((n) => n > 0);
    for (const c of data.series) {
      const n = used[c.scope] = (used[c.scope] ?? -1) + 1;
      const style = { color: colour(c.scope), type: dashes[n % dashes.length], width: 2 };
      const points = c.points.filter((p) => p.bytes > 0 && (bus ? p.bus !== null : true));
      if (!points.length) continue;
      series.push({
        name: c.name, type: 'line', symbolSize: 8, symbol: ['circle', 'rect', 'triangle', 'diamond'][n % 4], lineStyle: style, itemStyle: { color: style.color },
        data: points.map((p) => ({ value: [p.bytes, bus ? p.bus : p.time], text: p.text, symbol: p.unsure ? 'emptyCircle' : undefined })),
      });
      series.push({ // intervals
        name: c.name, type: 'custom', silent: true, tooltip: { show: false }, encode: { x: 0, y: [1, 2] },
        data: points.filter((p) => p.range && (!bus || p.busLo > 0)).map((p) => bus ? [p.bytes, p.busLo, p.busHi] : [p.bytes, p.range[0], p.range[1]]),
        renderItem: whisker(style.color),
      });
      if (bus && c.limits?.length && n === 0) {
        series.push({ name: c.scope + ' ceiling', type: 'line', showSymbol: false, lineStyle: { color: style.color, type: 'dashed', width: 1, opacity: 0.8 }, itemStyle: { color: style.color }, data: c.limits.filter((l) => l[0] > 0), tooltip: { show: false } });
      }
    }
    return Object.assign(base(), {
      tooltip: Object.assign(base().tooltip, { trigger: 'item', formatter: (p) => escape(p.data && p.data.text || p.seriesName) }),
      legend: legend(at, series),
      grid: { left: 72, right: 24, top: legendHeight(at, series), bottom: 44 },
      xAxis: axis({ type: 'log', logBase: 2, min: Math.min(...seen) / 2, max: Math.max(...seen) * 2, name: 'size', nameLocation: 'middle', nameGap: 28, axisLabel: { color: css('soft'), formatter: bytes, hideOverlap: true }, ...('changes' in data && sizeTicks()) }),
      yAxis: axis({ type: bus ? 'value' : 'log', name: bus ? 'busbw, GB/s' : 'time', nameLocation: 'middle', nameGap: 56, axisLabel: { color: css('soft'), formatter: bus ? (v) => +v.toPrecision(3) : time } }),
      series,
    });
  }

  // scaling returns the chart of a grid against x, "nodes" or "bytes". Each of the chosen values of the other has a curve.
  function scaling(at, data, x, y) {
    const bus = y === 'bus', by = x === 'nodes' ? 'bytes' : 'nodes', series = [];
    const label = { bytes, nodes: (n) => (n || 'unknown') + (n === 1 ? ' node' : ' nodes') };
    const palette = ['intra', 'cross', 'global', 'pairs', 'bad', 'warn'].map(css);
    const value = (p) => bus ? p.bus : p.time;
    const of = (points, key) => (points || []).filter((p) => p[by] === key && p[x] > 0 && value(p) > 0).sort((a, b) => a[x] - b[x]);
    const cross = 'path://M0 2L2 0L5 3L8 0L10 2L7 5L10 8L8 10L5 7L2 10L0 8L3 5Z';
    const dots = (name, points, color) => points.length && series.push({
      name, type: 'scatter', symbol: cross, symbolSize: 11, itemStyle: { color, opacity: 1, borderColor: css('ink'), borderWidth: 1 }, z: 3,
      data: points.map((p) => ({ value: [p[x], value(p)], text: p.text })),
    });
    const keys = data.curves[by];
    const layouts = data.layouts || [''];
    const curves = keys.flatMap((key) => layouts.map((layout) =>
      ({ key, layout, points: of(data.points, key).filter((p) => !layout || p.layout === layout) })));
    curves.filter((c) => !c.layout || c.points.length).forEach(({ key, layout, points }, i) => {
      const name = label[by](key) + (layout && ', ' + layout), color = palette[i % palette.length];
      const type = ['solid', 'dashed', 'dotted'][Math.floor(i / palette.length) % 3];
      const ends = (p) => bus ? [p.busLo, p.busHi] : p.range;
      const ranged = points.filter((p) => p.range && ends(p)[0] > 0);
      series.push({
        name, type: 'line', symbol: 'circle', symbolSize: 10, showAllSymbol: true, lineStyle: { color, type, width: 2 }, itemStyle: { color },
        data: points.map((p) => ({ value: [p[x], value(p)], text: p.text, symbol: p.shape,
          itemStyle: p.unsure ? { color: css('card'), borderColor: color, borderWidth: 2 } : undefined })),
      });
      series.push({ // the band is drawn once, with its first point
        name, type: 'custom', silent: true, tooltip: { show: false }, encode: { x: 0, y: [1, 2] }, z: 1, itemStyle: { color },
        data: ranged.map((p) => [p[x], ...ends(p)]),
        renderItem: (params, api) => {
          if (params.dataIndex > 0) return null;
          const edge = (end) => ranged.map((p) => api.coord([p[x], ends(p)[end]]));
          const style = ranged.length > 1 ? { fill: color, opacity: 0.16 } : { stroke: color, lineWidth: 10, opacity: 0.25 };
          return { type: 'polygon', shape: { points: [...edge(0), ...edge(1).reverse()] }, style };
        },
      });
      dots(name, of(data.measured, key), color);
    });
    if (by === 'nodes') { // measurements on other numbers of nodes
      const others = [...new Set((data.measured || []).map((p) => p.nodes))].filter((n) => !keys.includes(n));
      others.slice(keys.length - palette.length || others.length).forEach((n, i) =>
        dots(label.nodes(n) + ', measured', of(data.measured, n), palette[keys.length + i]));
    }
    const seen = series.flatMap((s) => s.data.map((p) => (p.value || p)[0]));
    const ticks = { customValues: [...new Set(seen)].sort((a, b) => a - b) };
    return Object.assign(base(), {
      tooltip: Object.assign(base().tooltip, { trigger: 'item', formatter: (p) => escape(p.data.text), extraCssText: 'white-space: normal; max-width: 20rem' }),
      legend: legend(at, series),
      grid: { left: 72, right: 24, top: legendHeight(at, series), bottom: 44 },
      xAxis: axis({
        type: 'log', logBase: 2, min: ticks.customValues[0] / 1.4, max: ticks.customValues.at(-1) * 1.4,
        name: x === 'nodes' ? 'nodes' : 'size', nameLocation: 'middle', nameGap: 28, axisTick: ticks, splitLine: { show: false },
        axisLabel: { color: css('soft'), formatter: x === 'nodes' ? (n) => Math.round(n) : bytes, hideOverlap: true, ...ticks },
      }),
      yAxis: axis({ type: bus ? 'value' : 'log', name: bus ? 'busbw, GB/s' : 'time', nameLocation: 'middle', nameGap: 56, axisLine: { show: false }, axisLabel: { color: css('soft'), formatter: bus ? (v) => +v.toPrecision(3) : time } }),
      series,
    });
  }

  function dist(data, size) {
    const rows = (data.dist.find((d) => d.size === size) || { rows: [] }).rows;
    const names = rows.map((r) => r.name);
    const all = rows.flatMap((r) => [...r.box, ...r.dots]).filter((v) => v > 0);
    return Object.assign(base(), {
      tooltip: Object.assign(base().tooltip, { trigger: 'item', formatter: (p) => {
        const r = rows[Array.isArray(p.value) && p.seriesType === 'scatter' ? p.value[1] : p.dataIndex];
        if (p.seriesType === 'scatter') return escape(r.name) + ': ' + time(p.value[0]);
        return escape(r.name) + ', ' + r.n + ' samples<br>median ' + time(r.box[2]) + '<br>quartiles ' + time(r.box[1]) + ' to ' + time(r.box[3]) + '<br>whiskers ' + time(r.box[0]) + ' to ' + time(r.box[4]);
      } }),
      grid: { left: 16 + 7 * Math.max(...names.map((n) => n.length)), right: 24, top: 10, bottom: 30 },
      xAxis: axis({ type: 'log', min: Math.min(...all) * 0.9, max: Math.max(...all) * 1.1, axisLabel: { color: css('soft'), formatter: time, hideOverlap: true } }),
      yAxis: axis({ type: 'category', data: names, inverse: true, axisLabel: { color: css('ink') } }),
      series: [
        { type: 'boxplot', data: rows.map((r) => ({ value: r.box, itemStyle: { color: css('card'), borderColor: colour(r.name.split(' ')[0]), borderWidth: 1.5 } })), boxWidth: [8, 28] },
        { type: 'scatter', symbolSize: 4, data: rows.flatMap((r, i) => r.dots.map((v) => ({ value: [v, i], itemStyle: { color: colour(r.name.split(' ')[0]), opacity: 0.6 } }))) },
      ],
    });
  }

  for (const group of document.querySelectorAll('section.group')) {
    const text = group.querySelector('script.data');
    if (!text) continue;
    const data = JSON.parse(text.textContent);
    const size = () => (group.querySelector('select') || {}).value;
    const y = () => (group.querySelector('.show input:checked') || { value: 'bus' }).value;
    const add = (selector, option) => group.querySelectorAll(selector).forEach((at) => charts.push({ at, group, option: () => option(at) }));
    add('.chart.sizes', (at) => sizes(at, data, y()));
    add('.chart.changes', (at) => changes(at, data));
    add('.chart.by-nodes', (at) => scaling(at, data, 'nodes', y()));
    add('.chart.by-size', (at) => scaling(at, data, 'bytes', y()));
    add('.chart.dist', () => dist(data, size()));
    group.addEventListener('change', () => charts.filter((c) => c.group === group && c.chart).forEach(draw));
    const select = group.querySelector('select');
    if (select) select.value = data.dist[data.dist.length - 1].size;
  }

  function draw(c) {
    c.chart = c.chart || echarts.init(c.at, null, { renderer: 'svg' });
    c.chart.setOption(c.option(), true);
  }
  // Draw a chart only when it is about to scroll into view, so that a long page opens quickly.
  const near = new IntersectionObserver((seen) => {
    for (const e of seen) {
      const c = charts.find((c) => c.at === e.target);
      if (e.isIntersecting && c && !c.chart) draw(c);
    }
  }, { rootMargin: '600px' });
  charts.forEach((c) => near.observe(c.at));
  new ResizeObserver(() => charts.forEach((c) => c.chart && c.chart.resize())).observe(document.body);

  const redraw = () => charts.forEach((c) => c.chart && draw(c));
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', redraw);
  // Print with the light color scheme.
  const paper = (on) => () => {
    root.classList.toggle('paper', on);
    charts.forEach((c) => { if (on || c.chart) draw(c); if (on) c.chart.resize(); });
  };
  addEventListener('beforeprint', paper(true));
  addEventListener('afterprint', paper(false));
})();
