using System.Diagnostics;
using System.Globalization;
using System.Net;
using AkkaKv.Testing;
using Medallion.Threading.Redis;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using StackExchange.Redis;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>Libraries written for Redis keep their guarantees while the node that they use is killed.</summary>
[Soak("redis-faults")]
public sealed class LibraryFailoverTests(ITestOutputHelper output) : IDisposable
{
    /// <summary>The successful operations that each workload needs before the kill, and again after it.</summary>
    private const int Operations = 20;

    private const int RateLimit = 50;

    private readonly CancellationTokenSource _limit = new(TimeSpan.FromMinutes(3));
    private readonly TaskCompletionSource _killed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Dispose() => _limit.Dispose();

    [ProgramFact(ClientScripts.NodeJs)]
    public async Task Sessions_locks_and_a_rate_limiter_should_survive_the_loss_of_their_node()
    {
        var ports = ProcessCluster.FreePorts(3);
        await using var cluster = await ProcessCluster.StartAsync(
            "akkakv { request.timeout = 30s, redis.scripts.time-limit = 30s }", hoconOf: node => $"akkakv.redis.port = {ports[node]}",
            loops: new LoopCounts());
        await Task.WhenAll(ports.Select(WarmUpAsync));
        var connectionString = string.Join(',', ports.Select(port => $"127.0.0.1:{port}")) + ",connectTimeout=60000";
        // ioredis takes one address, so it needs a load balancer. Its first connection goes to the first node.
        using var balancer = new PortForward(ports);
        var (sessions, locks, limiter) = (new TaskCompletionSource(), new TaskCompletionSource(), new TaskCompletionSource());

        Task[] workloads =
        [
            UseSessionsAsync(connectionString, sessions),
            UseLocksAsync(connectionString, ports[0], locks),
            UseRateLimiterAsync($"redis://{new Uri(balancer.Address).Authority}", limiter),
        ];
        await await Task.WhenAny([Task.WhenAll(sessions.Task, locks.Task, limiter.Task), .. workloads]);
        await cluster.KillAsync(0);
        _killed.SetResult();

        await Task.WhenAll(workloads);
    }

    /// <summary>A node compiles its code on first use, which can exceed the libraries' default timeouts on a busy machine.</summary>
    private static async Task WarmUpAsync(int port)
    {
        await using var connection = await RedisNodes.ConnectAsync(port);
        await connection.GetDatabase().ScriptEvaluateAsync("return redis.call('set', KEYS[1], 1, 'nx', 'ex', 60)", [$"warm-up:{port}"]);
    }

    /// <summary>A session counts its requests. It must never forget one that succeeded.</summary>
    private async Task UseSessionsAsync(string connectionString, TaskCompletionSource running)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddStackExchangeRedisCache(cache => cache.Configuration = connectionString).AddSession();
        builder.Services.AddDataProtection().UseEphemeralDataProtectionProvider();
        await using var app = builder.Build();
        app.UseSession().Run(async http =>
        {
            await http.Session.LoadAsync();
            var visits = (http.Session.GetInt32("visits") ?? 0) + 1;
            http.Session.SetInt32("visits", visits);
            await http.Session.CommitAsync();
            await http.Response.WriteAsync(visits.ToString(CultureInfo.InvariantCulture));
        });
        await app.StartAsync();
        using var browser = new HttpClient();
        var (last, failures) = (0, 0);

        await RepeatAsync("sessions", running, async () =>
        {
            using var response = await browser.GetAsync(new Uri(app.Urls.Single()), _limit.Token);
            if (!response.IsSuccessStatusCode)
            {
                failures++;
                return false;
            }

            // A failed request may have been counted.
            var visits = int.Parse(await response.Content.ReadAsStringAsync(), CultureInfo.InvariantCulture);
            Assert.InRange(visits, last + 1, last + 1 + failures);
            (last, failures) = (visits, 0);
            return true;
        });
    }

    /// <summary>One lock is held throughout and must never be granted again. Three workers compete for another.</summary>
    private async Task UseLocksAsync(string connectionString, int doomedPort, TaskCompletionSource running)
    {
        await using var connection = await ConnectionMultiplexer.ConnectAsync(connectionString);
        var redis = connection.GetDatabase();
        Assert.Equal(doomedPort, Assert.IsType<IPEndPoint>(await redis.IdentifyEndpointAsync("held")).Port);
        var held = new RedisDistributedLock("held", redis, options => options.Expiry(TimeSpan.FromHours(1)));
        var contended = new RedisDistributedLock("contended", redis, options => options.Expiry(TimeSpan.FromSeconds(5)));
        var handle = await held.AcquireAsync(cancellationToken: _limit.Token);
        var holders = 0;

        await RepeatAsync("locks", running, async () => (await Task.WhenAll(CompeteAsync(), CompeteAsync(), CompeteAsync())).Contains(true));

        await handle.DisposeAsync();
        await using var next = await held.TryAcquireAsync();
        Assert.NotNull(next);

        async Task<bool> CompeteAsync()
        {
            try
            {
                await using var granted = await contended.TryAcquireAsync();
                if (granted is not null)
                {
                    Assert.Equal(1, Interlocked.Increment(ref holders));
                    await Task.Yield();
                    Interlocked.Decrement(ref holders);
                }

                Assert.Null(await held.TryAcquireAsync());
                return granted is not null;
            }
            catch (Exception exception) when (exception.GetBaseException() is not Xunit.Sdk.XunitException)
            {
                // Commands that were in flight to the killed node fail.
                output.WriteLine($"locks: {exception.GetBaseException().Message}");
                return false;
            }
        }
    }

    /// <summary>No user may be admitted more often than the limit allows.</summary>
    private async Task UseRateLimiterAsync(string url, TaskCompletionSource running)
    {
        using var process = Process.Start(new ProcessStartInfo(ClientScripts.NodeJs, ["rate-limiter.cjs", url, $"{RateLimit}", "4"])
        {
            WorkingDirectory = ClientScripts.Folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;
        try
        {
            var first = await process.StandardOutput.ReadLineAsync(_limit.Token);
            var rest = process.StandardOutput.ReadToEndAsync(_limit.Token);
            running.SetResult();
            await _killed.Task.WaitAsync(_limit.Token);
            process.StandardInput.Close();
            var admitted = $"{first}\n{await rest}".TrimEnd().Split('\n').Select(int.Parse).ToList();
            await process.WaitForExitAsync(_limit.Token);
            output.WriteLine($"rate limiter: {admitted.Count} users were admitted {admitted.Min()} to {admitted.Max()} times each");

            // A request whose reply is lost uses up a point without being admitted.
            Assert.All(admitted, count => Assert.InRange(count, RateLimit / 2, RateLimit));
            Assert.Equal((0, RateLimit), (process.ExitCode, admitted[^1]));
        }
        finally
        {
            process.Kill();
        }
    }

    /// <summary>Repeats an operation until it has succeeded often enough before the kill and after it.</summary>
    private async Task RepeatAsync(string name, TaskCompletionSource running, Func<Task<bool>> operation)
    {
        var (before, after, failed) = (0, 0, 0);
        var (sinceSuccess, longestGap) = (Stopwatch.StartNew(), TimeSpan.Zero);
        while (after < Operations)
        {
            Assert.False(_limit.IsCancellationRequested, $"{name}: {before} operations succeeded before the kill, and {after} after it.");
            var isKilled = _killed.Task.IsCompleted;
            if (!await operation())
            {
                failed++;
                continue;
            }

            if (before >= Operations && sinceSuccess.Elapsed > longestGap) longestGap = sinceSuccess.Elapsed;
            sinceSuccess.Restart();
            if (isKilled) after++;
            else if (++before == Operations) running.SetResult();
        }

        output.WriteLine($"{name}: {before + after} succeeded, {failed} did not; the longest gap was {longestGap.TotalMilliseconds:N0} ms");
    }
}
