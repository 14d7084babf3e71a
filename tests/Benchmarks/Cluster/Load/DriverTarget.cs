namespace AkkaKv.Benchmarks;

/// <summary>Reads and writes pregenerated rows through any system's client.</summary>
internal sealed class DriverTarget(IClusterDriver driver, LoadRows rows) : ILoadTarget
{
    private const int FillConcurrency = 256;
    private const int FillTries = 20;
    private const int CompareEvery = 64;

    public int Count => rows.Count;

    /// <summary>Puts every row once.</summary>
    /// <exception cref="InvalidOperationException">A row could not be written.</exception>
    public async Task FillAsync(CancellationToken stop)
    {
        var next = -1;
        await Task.WhenAll(Enumerable.Range(0, FillConcurrency).Select(lane => Task.Run(() => FillLaneAsync(lane), stop)));

        async Task FillLaneAsync(int lane)
        {
            for (int row; (row = Interlocked.Increment(ref next)) < rows.Count;)
            {
                var (key, value) = (rows.Key(row), rows.Value(row));
                for (var attempt = 1; await driver.PutAsync(lane, key, value, w: 2) is { Failure: { } failure }; attempt++)
                {
                    stop.ThrowIfCancellationRequested();
                    if (attempt == FillTries)
                        throw new InvalidOperationException($"Could not write row {row} in {attempt} attempts: {failure}.");
                }
            }
        }
    }

    public async ValueTask<string?> OperateAsync(ClusterWorkload workload, int lane, int row, bool isWrite)
    {
        if (isWrite)
            return (await driver.PutAsync(lane, rows.Key(row), rows.Value(row), workload.W).ConfigureAwait(false)).Failure;

        var answer = await driver.GetAsync(lane, rows.Key(row), workload.R).ConfigureAwait(false);
        return answer.Failure ?? (rows.IsValue(row, answer.Value, isCompared: row % CompareEvery == 0) ? null : "WrongValue");
    }
}
