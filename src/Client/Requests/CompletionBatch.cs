using System.Diagnostics;

namespace AkkaKv.Protocol;

/// <summary>A request and its response.</summary>
internal readonly record struct FinishedRequest(PendingRequest Request, ClientReply Reply);

/// <summary>Completes the requests that finished in one iteration of the client's loop, on the thread pool.</summary>
/// <remarks>
/// <para>Waking a thread costs more than a typical continuation. One worker therefore runs the callers' continuations in turn, and holds
/// the <see cref="SubmissionQueue"/> meanwhile, so that the requests that they send share frames.</para>
/// <para>A slow continuation must not delay the others, so the batch can be <see cref="Spread"/> over the pool. The worker does that if the
/// continuations are slow, and the loop does it if the worker is blocked in one.</para>
/// </remarks>
internal sealed class CompletionBatch(FinishedRequest[] requests, SubmissionQueue submissions) : IThreadPoolWorkItem
{
    /// <summary>The most requests that one worker completes in turn.</summary>
    public const int Limit = 128;

    private const int Queued = 0;
    private const int Holding = 1;
    private const int Released = 2;

    private static readonly long _allowance = Stopwatch.Frequency * 100 / 1_000_000;
    private static readonly long _allowancePerRequest = Stopwatch.Frequency * 10 / 1_000_000;

    private int _claimed;
    private int _state = requests.Length > 1 ? Queued : Released;

    /// <summary>True until a thread has taken the last request.</summary>
    public bool HasRemaining => Volatile.Read(ref _claimed) < requests.Length;

    public void Start() => ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);

    /// <summary>Releases the submissions, and queues a worker for each remaining request. Only the first call has an effect.</summary>
    public void Spread()
    {
        var state = Interlocked.Exchange(ref _state, Released);
        if (state == Released) return;
        if (state == Holding) submissions.Release();
        for (var left = requests.Length - Volatile.Read(ref _claimed); left > 0; left--) Start();
    }

    /// <summary>Completes the remaining requests on the calling thread.</summary>
    public void CompleteRemaining()
    {
        while (HasRemaining) TryCompleteNext();
    }

    void IThreadPoolWorkItem.Execute()
    {
        if (Volatile.Read(ref _state) != Queued)
        {
            TryCompleteNext();
            return;
        }

        submissions.Hold();
        if (Interlocked.CompareExchange(ref _state, Holding, Queued) != Queued) submissions.Release();
        var slowAt = Stopwatch.GetTimestamp() + _allowance;
        for (var count = 1; Volatile.Read(ref _state) == Holding && TryCompleteNext(); count++)
        {
            slowAt += _allowancePerRequest;
            if (int.IsPow2(count) && Stopwatch.GetTimestamp() > slowAt) break;
        }

        Spread();
    }

    private bool TryCompleteNext()
    {
        var index = Interlocked.Increment(ref _claimed) - 1;
        if (index >= requests.Length) return false;
        var (request, reply) = requests[index];
        requests[index] = default;
        request.Complete(reply);
        return true;
    }
}
