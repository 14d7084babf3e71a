using System.Diagnostics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Limits how long the commands on large values, across all keys, run before the event loop polls its sockets again.</summary>
/// <remarks>Without an event loop, as in the simulation, a slice never ends.</remarks>
internal sealed class TimeSlice
{
    /// <summary>Commands on smaller values are cheap, so they do not wait behind the others.</summary>
    public const int LargeValueBytes = 16 * 1024;

    /// <summary>Beyond this size of the waiting values, commands run at once. The busy loop then holds back further reads.</summary>
    private const int WaitingBytesLimit = 64 * 1024 * 1024;

    private readonly Queue<(TaskCompletionSource Turn, int ValueBytes)> _waiting = new();
    private long _waitingBytes;
    private TimeSpan _spent;

    public static TimeSpan Length { get; } = TimeSpan.FromMilliseconds(5);

    private bool IsOver => _spent >= Length;

    /// <summary>Reads a clock in the middle of a work item, during which a <see cref="LoopClock"/> would otherwise stand still.</summary>
    public static long ReadClock(TimeProvider time)
    {
        EventLoop.Current?.Time.Expire();
        return time.GetTimestamp();
    }

    /// <summary>Applies an operation, in a later slice if its value is large and the current slice is over.</summary>
    public ValueTask<bool> ApplyAsync(KeyOperation operation, KeyState state, KeyVersion version) =>
        state.Value.Length < LargeValueBytes || EventLoop.Current is not { } loop
            ? operation.ApplyAsync(state, version)
            : ApplyInTurnAsync(loop, operation, state, version);

    private async ValueTask<bool> ApplyInTurnAsync(EventLoop loop, KeyOperation operation, KeyState state, KeyVersion version)
    {
        if (IsOver && _waitingBytes < WaitingBytesLimit)
        {
            var turn = new TaskCompletionSource();
            _waiting.Enqueue((turn, state.Value.Length));
            _waitingBytes += state.Value.Length;
            await turn.Task.ConfigureAwait(false);
            await loop.Resume();
        }

        var (wasOver, startedAt) = (IsOver, Stopwatch.GetTimestamp());
        var running = operation.ApplyAsync(state, version);
        _spent += Stopwatch.GetElapsedTime(startedAt);
        if (IsOver && !wasOver) loop.PostAfter(0, static slice => ((TimeSlice)slice).StartNext(), this);
        return await running.ConfigureAwait(false);
    }

    private void StartNext()
    {
        _spent = TimeSpan.Zero;
        while (!IsOver && _waiting.TryDequeue(out var next))
        {
            _waitingBytes -= next.ValueBytes;
            next.Turn.SetResult();
        }
    }
}
