// The parts of Apache ECharts that page.js uses. "make echarts" bundles them.
import * as echarts from 'echarts/core';
import { LineChart, BoxplotChart, CustomChart, ScatterChart } from 'echarts/charts';
import { GridComponent, TooltipComponent, LegendPlainComponent } from 'echarts/components';
import { SVGRenderer } from 'echarts/renderers';
echarts.use([LineChart, BoxplotChart, CustomChart, ScatterChart, GridComponent, TooltipComponent, LegendPlainComponent, SVGRenderer]);
window.echarts = echarts;
