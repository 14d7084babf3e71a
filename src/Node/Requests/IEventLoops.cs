using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A node's event loops, by index, for code that also runs without threads in the simulation.</summary>
internal interface IEventLoops
{
    int LoopCount { get; }

    /// <summary>The loop on which the caller is running.</summary>
    int CallingLoop { get; }

    /// <summary>The loop of a token's router, coordinator and store.</summary>
    int LoopOf(Token token);

    /// <summary>Runs a function on a loop, and completes on the calling loop. The calls of one loop start in order.</summary>
    ValueTask<TResult> CallAsync<T, TResult>(int loop, Func<T, ValueTask<TResult>> function, T argument);
}

/// <summary>Keeps all work on the caller's thread.</summary>
internal sealed class OneLoop : IEventLoops
{
    public static OneLoop Instance { get; } = new();

    public int LoopCount => 1;

    public int CallingLoop => 0;

    public int LoopOf(Token token) => 0;

    public ValueTask<TResult> CallAsync<T, TResult>(int loop, Func<T, ValueTask<TResult>> function, T argument) => function(argument);
}
