using AkkaKv.DistributedLock;
using AkkaKv.Testing;
using Medallion.Threading;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

/// <summary>Locks through the interfaces of DistributedLock.Core.</summary>
public sealed class DistributedLockTests
{
    [Fact]
    public async Task Lock_should_exclude_others_with_its_name()
    {
        await using var kv = new InMemoryAkkaKv();
        IDistributedLockProvider locks = new AkkaKvLockProvider(kv);
        var held = await locks.CreateLock("billing").AcquireAsync();
        Assert.False(held.HandleLostToken.IsCancellationRequested);
        Assert.Null(await locks.CreateLock("billing").TryAcquireAsync());
        await Assert.ThrowsAsync<TimeoutException>(async () => await locks.CreateLock("billing").AcquireAsync(TimeSpan.FromMilliseconds(1)));
        await using (await locks.CreateLock("shipping").AcquireAsync()) await held.DisposeAsync();

        using var next = locks.CreateLock("billing").TryAcquire();
        Assert.True(((AkkaKvLockHandle)next!).FencingToken > ((AkkaKvLockHandle)held).FencingToken);
    }

    [Fact]
    public async Task Misuse_should_throw_what_the_interfaces_promise()
    {
        await using var kv = new InMemoryAkkaKv();
        Assert.Throws<ArgumentNullException>(() => new AkkaKvLock(kv, null!));
        Assert.Throws<ArgumentNullException>(() => new AkkaKvLockProvider(kv).CreateLock(null!));
        Assert.Throws<ArgumentOutOfRangeException>(() => new AkkaKvLock(kv, "a").TryAcquire(TimeSpan.FromSeconds(-2)));
        var handle = await new AkkaKvLock(kv, "a").AcquireAsync();
        await handle.DisposeAsync();
        Assert.Throws<ObjectDisposedException>(() => handle.HandleLostToken);
    }

    [Fact]
    public async Task Abandoned_handle_should_release_its_lock()
    {
        await using var kv = new InMemoryAkkaKv();
        var billing = new AkkaKvLock(kv, "billing", TimeSpan.FromDays(1));
        Assert.True(await Task.Run(() => billing.TryAcquire() is not null));
        await Eventually.HoldsAsync(
            () =>
            {
                GC.Collect();
                using var next = billing.TryAcquire();
                return next is not null;
            },
            "the finalizer releases the lock");
    }

    [Fact]
    public async Task Handle_should_be_disposable_from_its_lost_callback()
    {
        var time = new FakeTimeProvider();
        await using var kv = new InMemoryAkkaKv(new AkkaKvOptions { TimeProvider = time });
        var handle = await new AkkaKvLock(kv, "billing", TimeSpan.FromSeconds(30)).AcquireAsync();
        var disposed = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        handle.HandleLostToken.Register(() =>
        {
            handle.Dispose();
            disposed.SetResult(true);
        });
        await kv.DeleteAsync("billing");
        time.Advance(TimeSpan.FromSeconds(10));
        Assert.True(await disposed.Task.WaitAsync(Eventually.Limit));
    }
}
