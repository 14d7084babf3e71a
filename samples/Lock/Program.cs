using AkkaKv;

await using var kv = AkkaKvCluster.Connect(args is [var address] ? address : "http://127.0.0.1:8081");
await using var lease = await kv.AcquireAsync("lock/billing", TimeSpan.FromSeconds(30));
await Bank.ChargeAsync(lease.FencingToken, lease.Lost);

static class Bank
{
    private static long _highest;

    // A holder may not know that its lease has expired, so the bank rejects any token lower than the highest it has seen.
    public static Task ChargeAsync(long fencingToken, CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        if (fencingToken < _highest) throw new InvalidOperationException("Another client has acquired the lock.");
        _highest = fencingToken;
        Console.WriteLine($"Charged with token {fencingToken}");
        return Task.CompletedTask;
    }
}
