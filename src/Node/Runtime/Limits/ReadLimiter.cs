using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Limits how many reads for HTTP clients run at the same time, so that their answers fit into memory. The size of an answer is known only once it
/// is there, so the limit follows the size of recent answers. While values are small, no read waits. While they are large, as many reads run as have
/// room, and the others wait for their turn. Any thread.
/// </summary>
internal sealed class ReadLimiter
{
    /// <summary>This many reads may always run, however large their answers are.</summary>
    private const int Least = 8;

    /// <summary>This many reads may run before the first answers show how large they are.</summary>
    private const int First = 256;

    private readonly long _limit;
    private readonly Lock _gate = new();
    private readonly Queue<TaskCompletionSource> _waiting = new();
    private int _reading;

    /// <summary>The estimated bytes of an answer. It rises at once with a large answer, and falls slowly with small ones.</summary>
    private long _estimate;

    /// <param name="limit">Bytes that all answers together may take, as far as that can be estimated.</param>
    public ReadLimiter(long limit) => (_limit, _estimate) = (limit, limit / First);

    /// <summary>The expected size of the next response, in bytes.</summary>
    public long Estimate => Volatile.Read(ref _estimate);

    private bool HasCapacity => _reading < Least || _reading * _estimate < _limit;

    /// <summary>Waits for room for one read; false if there was none in time. The queue is bounded by the number of HTTP clients.</summary>
    public ValueTask<bool> TryEnterAsync(TimeSpan timeout)
    {
        lock (_gate)
        {
            if (HasCapacity)
            {
                _reading++;
                return ValueTask.FromResult(true);
            }

            var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Enqueue(turn);
            return new ValueTask<bool>(WaitAsync(turn, timeout));
        }
    }

    /// <summary>Corrects the estimate by the size of an answer.</summary>
    public void Answered(ClientReply answer)
    {
        var bytes = BytesOf(answer);
        lock (_gate) _estimate += bytes > _estimate ? (bytes - _estimate + 1) / 2 : (bytes - _estimate) / 16;
    }

    /// <summary>Ends a read, and lets waiting ones begin.</summary>
    public void Leave()
    {
        lock (_gate)
        {
            _reading--;
            while (HasCapacity && _waiting.TryDequeue(out var next))
            {
                if (next.TrySetResult()) _reading++;
            }
        }
    }

    private static async Task<bool> WaitAsync(TaskCompletionSource turn, TimeSpan timeout)
    {
        try
        {
            await turn.Task.WaitAsync(timeout).ConfigureAwait(false);
            return true;
        }
        catch (TimeoutException)
        {
            // The turn may have come at the same moment. Then the read has its room and goes on.
            return !turn.TrySetCanceled();
        }
    }

    private static long BytesOf(ClientReply answer)
    {
        var bytes = 0L;
        switch (answer)
        {
            case Found found:
                foreach (var version in found.Versions) bytes += version.Value.Length;
                break;
            case ScanPage page:
                foreach (var row in page.Rows) bytes += BytesOf(row.Row);
                break;
            case MultiReply several:
                foreach (var one in several.Replies) bytes += BytesOf(one);
                break;
        }

        return bytes;
    }
}
