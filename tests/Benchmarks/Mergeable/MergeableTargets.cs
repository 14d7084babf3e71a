using System.Globalization;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Benchmarks;

/// <summary>Numbered keys that a load writes through the client's typed methods.</summary>
internal abstract class WriteTarget(string prefix, int count) : ILoadTarget
{
    public const int Lanes = 64;

    private readonly string[] _keys = [.. Enumerable.Range(0, count).Select(row => $"{prefix}/{row}")];

    public int Count => count;

    public async ValueTask<string?> OperateAsync(ClusterWorkload workload, int lane, int row, bool isWrite)
    {
        try
        {
            await WriteAsync(row).ConfigureAwait(false);
            return null;
        }
        catch (AkkaKvException e)
        {
            return e.Failure.Error;
        }
    }

    /// <summary>Brings the keys to the state in which a measurement begins.</summary>
    public virtual Task PrepareAsync() => Task.CompletedTask;

    /// <summary>Returns the number of keys whose value does not match the acknowledged writes.</summary>
    public async Task<int> CountWrongAsync()
    {
        var wrong = 0;
        await ForEachRowAsync(async row =>
        {
            if (!await IsCorrectAsync(row)) Interlocked.Increment(ref wrong);
        });
        return wrong;
    }

    protected string KeyOf(int row) => _keys[row];

    protected Task ForEachRowAsync(Func<int, Task> action) =>
        Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = Lanes / 4 }, async (row, _) => await action(row));

    protected abstract Task WriteAsync(int row);

    protected virtual Task<bool> IsCorrectAsync(int row) => Task.FromResult(true);
}

/// <summary>Overwrites keys with the same plain value.</summary>
internal sealed class PutTarget(IAkkaKvClient client, string prefix, int count, byte[] value) : WriteTarget(prefix, count)
{
    public AkkaKvWriteOptions? Options { get; init; }

    protected override Task WriteAsync(int row) => client.PutAsync(KeyOf(row), value, Options);
}

/// <summary>Adds 1 to mergeable counters, or to strong ones.</summary>
internal sealed class CounterTarget(IAkkaKvClient client, string prefix, int count, bool isStrong = false) : WriteTarget(prefix, count)
{
    private readonly long[] _acknowledged = new long[count];

    protected override async Task WriteAsync(int row)
    {
        await (isStrong ? client.AddAsync(KeyOf(row)) : client.IncrementAsync(KeyOf(row))).ConfigureAwait(false);
        Interlocked.Increment(ref _acknowledged[row]);
    }

    protected override async Task<bool> IsCorrectAsync(int row) => (await client.GetValueAsync<long>(KeyOf(row)) ?? 0) == _acknowledged[row];
}

internal enum SetChanges
{
    Alternating,
    Additions,
    Removals,
}

/// <summary>Changes sets of consecutive numbers. An addition appends a new member, and a removal takes the oldest one.</summary>
internal sealed class SetTarget(IAkkaKvClient client, string prefix, int count, int size, SetChanges changes) : WriteTarget(prefix, count)
{
    /// <summary>The members of a row are the numbers from its first up to, but not including, its end.</summary>
    private readonly (int First, int End)[] _ranges = new (int, int)[count];

    public static byte[] JsonOf(int size) => JsonSerializer.SerializeToUtf8Bytes(Members(0, size));

    /// <summary>Restores the size of each set.</summary>
    public override Task PrepareAsync() => ForEachRowAsync(row =>
    {
        var (first, end) = _ranges[row];
        if (end - first == size) return Task.CompletedTask;
        var newEnd = Math.Max(end, first + size);
        _ranges[row] = (newEnd - size, newEnd);
        return client.UpdateSetAsync(KeyOf(row), add: Members(end, newEnd), remove: Members(first, newEnd - size));
    });

    protected override Task WriteAsync(int row)
    {
        int number;
        bool isAddition;
        lock (_ranges)
        {
            ref var range = ref _ranges[row];
            isAddition = changes == SetChanges.Additions || (changes == SetChanges.Alternating && range.End - range.First <= size);
            number = isAddition ? range.End++ : range.First++;
            range.End = Math.Max(range.End, range.First);
        }

        return isAddition ? client.AddToSetAsync(KeyOf(row), MemberOf(number)) : client.RemoveFromSetAsync(KeyOf(row), MemberOf(number));
    }

    protected override async Task<bool> IsCorrectAsync(int row) =>
        (await client.GetSetAsync(KeyOf(row))).SequenceEqual(Members(_ranges[row].First, _ranges[row].End));

    private static IEnumerable<string> Members(int first, int end) => Enumerable.Range(first, end - first).Select(MemberOf);

    private static string MemberOf(int number) => number.ToString("D10", CultureInfo.InvariantCulture);
}
