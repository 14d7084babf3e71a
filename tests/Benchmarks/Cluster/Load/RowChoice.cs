namespace AkkaKv.Benchmarks;

/// <summary>A key distribution.</summary>
internal abstract class RowChoice
{
    /// <summary>Returns the next row.</summary>
    public abstract int Next(Random random);

    /// <summary>Returns a workload's distribution.</summary>
    public static RowChoice Of(ClusterWorkload workload, int rows) => workload.IsSkewed ? new Zipf(rows) : new Even(workload.IsOneRow ? 1 : rows);

    /// <summary>Returns a Zipf distribution.</summary>
    public static RowChoice Skewed(int rows) => new Zipf(rows);

    /// <summary>A uniform distribution.</summary>
    private sealed class Even(int rows) : RowChoice
    {
        public override int Next(Random random) => random.Next(rows);
    }

    /// <summary>
    /// A Zipf distribution with exponent 0.99, as in the Yahoo! Cloud Serving Benchmark. Uses the method of Gray et al., "Quickly
    /// generating billion-record synthetic databases", 1994.
    /// </summary>
    private sealed class Zipf : RowChoice
    {
        private const double Skew = 0.99;

        private readonly int _rows;
        private readonly double _sum;
        private readonly double _scale;

        public Zipf(int rows)
        {
            _rows = rows;
            for (var rank = 1; rank <= rows; rank++) _sum += Math.Pow(rank, -Skew);
            _scale = (1 - Math.Pow(2.0 / rows, 1 - Skew)) / (1 - ((1 + Math.Pow(2, -Skew)) / _sum));
        }

        public override int Next(Random random)
        {
            var at = random.NextDouble();
            if (at * _sum < 1) return 0;
            if (at * _sum < 1 + Math.Pow(2, -Skew)) return 1;
            return Math.Min(_rows - 1, (int)(_rows * Math.Pow((_scale * at) - _scale + 1, 1 / (1 - Skew))));
        }
    }
}
