using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Several event loops of one simulated process. Callers are on each loop in turn, and a move between loops takes time.</summary>
internal sealed class SimLoops(SimNode node, int count) : IEventLoops
{
    private const int MoveMicroseconds = 50;

    private int _calls;

    public int LoopCount => count;

    public int CallingLoop => _calls++ % count;

    public int LoopOf(Token token) => (int)(token.Value % (ulong)count);

    public async ValueTask<TResult> CallAsync<T, TResult>(int loop, Func<T, ValueTask<TResult>> function, T argument)
    {
        await MoveAsync().ConfigureAwait(false);
        var result = await function(argument).ConfigureAwait(false);
        await MoveAsync().ConfigureAwait(false);
        return result;
    }

    private Task MoveAsync()
    {
        var moved = new TaskCompletionSource();
        node.Later(MoveMicroseconds, moved.SetResult);
        return moved.Task;
    }
}
