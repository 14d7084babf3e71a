namespace AkkaKv.Benchmarks;

/// <summary>A data set with one value size. Each gets its own table in the report.</summary>
internal sealed record RowSet(int Rows, int ValueBytes)
{
    /// <summary>For example, "200k x 100 B".</summary>
    public string Name
    {
        get
        {
            var rows = Rows % 1_000_000 == 0 ? $"{Rows / 1_000_000}M" : Rows % 1_000 == 0 ? $"{Rows / 1_000}k" : $"{Rows}";
            return ValueBytes % 1024 == 0 ? $"{rows} x {ValueBytes / 1024} KiB" : $"{rows} x {ValueBytes} B";
        }
    }
}
