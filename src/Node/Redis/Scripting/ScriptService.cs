using System.Diagnostics.CodeAnalysis;

namespace AkkaKv.Node;

/// <summary>A node's scripts and the threads that run them. Thread-safe. Its methods complete on the calling event loop.</summary>
/// <remarks>
/// A script runs on a worker against copies of its keys (<see cref="KeyView"/>), so its commands do not wait for reads. Its batch then
/// commits the copies, and runs the script again if another writer was faster.
/// </remarks>
internal sealed class ScriptService(ScriptSettings settings, MemoryAccountant memory)
{
    public ScriptCache Cache { get; } = new(settings.CacheEntries, settings.CacheBytes);

    public ScriptWorkers Workers { get; } = new(settings, TimeProvider.System, memory.Open("scripts", long.MaxValue));

    /// <summary>Caches a script before it has been compiled, so that a pipelined <c>EVALSHA</c> finds it.</summary>
    public bool TryAdd(ReadOnlySpan<byte> source, [NotNullWhen(true)] out Script? script, out RespValue error)
    {
        (script, error) = (null, default);
        if (source.Length > settings.SizeLimitBytes)
        {
            error = RespValue.Error(
                $"ERR The script has {source.Length} bytes; the limit is {settings.SizeLimitBytes} (akkakv.redis.scripts.size-limit).")
                .WithLimit(RedisLimit.ScriptSize);
            return false;
        }
        if ((script = Cache.Find(Script.HashOf(source))) is not null) return true;
        if (!Script.TryCreate(source, out script, out error)) return false;
        Cache.Add(script);
        return true;
    }

    /// <summary>Returns the script's hash, or its syntax error.</summary>
    public async ValueTask<RespValue> CompileAsync(Script script) =>
        (await RunOnWorkerAsync(script, _ => new(script.TryCompile(out var _, out var error) ? RespValue.Bulk(script.Hash) : error))
            .ConfigureAwait(false)).Reply;

    /// <summary>Runs a script with the keys and arguments of an <c>EVAL</c> command.</summary>
    public async ValueTask<RespValue> RunAsync(Script script, CommandArguments command, KeyTransaction transaction)
    {
        if (script.DeclaresWrites == false) transaction.IsReadOnly = true;
        var outcome = await RunOnWorkerAsync(script, sandbox => sandbox.Run(script, command, Call)).ConfigureAwait(false);
        return outcome.IsStopped ? transaction.Abort(outcome.Reply) : outcome.Reply;

        RespValue? Call(CommandArguments arguments)
        {
            var reply = transaction.Call(arguments);
            return transaction.IsAborted ? null : reply;
        }
    }

    private async ValueTask<ScriptOutcome> RunOnWorkerAsync(Script script, Func<LuaSandbox, ScriptOutcome> work)
    {
        var loop = BodyThread.IsCurrent ? null : LoopAwaiters.CallingLoop;
        try
        {
            return loop is null ? Workers.RunOnCurrentThread(work) : await Workers.RunAsync(work).ConfigureAwait(false);
        }
        finally
        {
            if (loop is not null) await loop.Resume();
            Cache.Update(script);
        }
    }
}
