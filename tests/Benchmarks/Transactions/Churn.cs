using System.Collections.Concurrent;
using AkkaKv.Protocol;

namespace AkkaKv.Benchmarks;

/// <summary>A queue of jobs with two keys each. A transaction creates a job, and deletes the oldest one, which must still exist.</summary>
internal sealed class Churn(AkkaKvDriver driver) : ILoadTarget
{
    private const int LiveJobs = 5_000;

    private static readonly string _value = new('v', 100);

    private readonly ConcurrentQueue<long> _jobs = new();
    private long _lastJob;

    public int Count => 1;

    public async ValueTask<string?> OperateAsync(ClusterWorkload workload, int lane, int row, bool isWrite)
    {
        var job = Interlocked.Increment(ref _lastJob);
        var deleted = job > LiveJobs && _jobs.TryDequeue(out var oldest) ? KeysOf(oldest) : [];
        var request = new Transact(
            [.. deleted.Select(TransactionCondition.Exists)],
            [.. KeysOf(job).Select(key => new Put(key, _value)), .. deleted.Select(key => new Delete(key))]);
        try
        {
            await driver.ClientOf(lane).TransactAsync(request).ConfigureAwait(false);
            _jobs.Enqueue(job);
            return null;
        }
        catch (AkkaKvException e)
        {
            return e.GetType().Name;
        }
    }

    private static string[] KeysOf(long job) => [$"{TransactionSuite.Prefix}job/{job}", $"{TransactionSuite.Prefix}state/{job}"];
}
