using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Continues asynchronous methods on an event loop.</summary>
/// <remarks>
/// The loop has no synchronization context, so an await continues on the thread that completes it. Work that completes on the loop needs
/// nothing more. Any other await must be followed by <see cref="Resume"/>.
/// </remarks>
internal static class LoopAwaiters
{
    public static EventLoop CallingLoop => EventLoop.Current ?? throw new InvalidOperationException("The caller is not on an event loop.");

    /// <summary>Runs a function on a loop, and completes on the calling loop. The calls of one loop start in order.</summary>
    public static async ValueTask<TResult> CallAsync<T, TResult>(this EventLoop loop, Func<T, ValueTask<TResult>> function, T argument)
    {
        var caller = CallingLoop;
        await loop.Resume();
        try
        {
            return await function(argument).ConfigureAwait(false);
        }
        finally
        {
            await caller.Resume();
        }
    }

    /// <summary>Moves to the loop, unless the caller is already on it.</summary>
    public static LoopAwaiter Resume(this EventLoop loop) => new(loop, null);

    /// <summary>Continues on the loop after a delay. With 0, the loop first polls its sockets. Must be called on the loop.</summary>
    public static LoopAwaiter DelayAsync(this EventLoop loop, int milliseconds) => new(loop, milliseconds);
}

/// <inheritdoc cref="LoopAwaiters"/>
internal readonly struct LoopAwaiter(EventLoop loop, int? milliseconds) : INotifyCompletion
{
    private static readonly Action<object> _run = static continuation => ((Action)continuation)();

    public bool IsCompleted => milliseconds is null && loop.IsHere;

    public LoopAwaiter GetAwaiter() => this;

    public void OnCompleted(Action continuation)
    {
        if (milliseconds is { } delay) loop.PostAfter(delay, _run, continuation);
        else loop.Post(_run, continuation);
    }

    public void GetResult() => Invariant.Assert(loop.IsHere);
}
