using System.Diagnostics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Limits how long the commands on large values, across all keys, run before the event loop polls its sockets again.</summary>
/// <remarks>Without an event loop, as in the simulation, a slice never ends.</remarks>
/// <param name="loops">The number of loops, which share the memory for waiting values.</param>
internal sealed class TimeSlice(int loops = 1)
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

    /// <summary>Applies a call, in a later slice if its key's value is large and the current slice is over.</summary>
    public ValueTask<CallResult> ApplyAsync(ICall call, KeyView view, int valueBytes) =>
        valueBytes < LargeValueBytes || EventLoop.Current is not { } loop
            ? call.ApplyAsync(view)
            : ApplyInTurnAsync(loop, call, view, valueBytes);

    private async ValueTask<CallResult> ApplyInTurnAsync(EventLoop loop, ICall call, KeyView view, int valueBytes)
    {
        if (IsOver && _waitingBytes < WaitingBytesLimit / loops)
        {
            var turn = new TaskCompletionSource();
            _waiting.Enqueue((turn, valueBytes));
            _waitingBytes += valueBytes;
            await turn.Task.ConfigureAwait(false);
            await loop.Resume();
        }

        var wasOver = IsOver;
        var startedAt = Stopwatch.GetTimestamp();
        var running = call.ApplyAsync(view);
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
