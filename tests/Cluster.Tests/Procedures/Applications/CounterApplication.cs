namespace AkkaKv.Cluster.Tests;

/// <summary>Two counters, one of which expires.</summary>
internal sealed class CounterApplication : Application
{
    private const string Total = "counter/total";
    private const string Window = "counter/window";

    private Dictionary<string, long> _sums = [];

    public override string Prefix => "counter/";

    public override async Task<Dictionary<string, long>> ReadAsync()
    {
        var window = await Client.GetEntryAsync<long>(Window);
        Assert.Equal(window.Exists, window.ExpiresAt is not null);
        _sums = new() { [Total] = await Client.GetValueAsync<long>(Total) ?? 0, [Window] = window.Exists ? window.Value : 0 };
        return new(_sums);
    }

    public override async Task WriteAsync()
    {
        Assert.Equal(_sums[Total] + 1, await Client.AddAsync(Total));
        _sums[Total]++;
        Assert.Equal(_sums[Window] + 1, await Client.AddAsync(Window, 1, TimeSpan.FromHours(1)));
        _sums[Window]++;
    }
}
