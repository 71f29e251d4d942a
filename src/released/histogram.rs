// The public paths and shapes of `base2histogram` at b47044ed. Written by generate.py.

const _: () = {
    use base2histogram::{AsciiChart, Histogram, PercentileStats};
    items!(AsciiChart: new);
    fields!(PercentileStats: { samples, p0_1, p1, p5, p10, p50, p90, p99, p99_9 });
};
