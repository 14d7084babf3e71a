using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Sends the stages and resolves of one phase of a commit, in vectors if it can, and collects their responses.</summary>
/// <remarks>
/// A vector is sent once. A step to which it gives no answer continues alone, by the usual retry rule. The steps of one key are sent in
/// order, but a later one is sent even if an earlier one has failed.
/// </remarks>
/// <param name="sender">Sends vectors and single steps.</param>
/// <param name="steps">The steps, without write IDs. A key may have two, which must be consecutive.</param>
/// <param name="deadline">Monotonic milliseconds.</param>
internal sealed class StepPhase(StepSender sender, IReadOnlyList<WriteRequest> steps, long deadline)
{
    private const int VectorsInFlight = 32;

    private readonly ClientReply?[] _replies = new ClientReply?[steps.Count];
    private bool _hasFailed;

    /// <summary>True to start no further steps once one has had a conflict or a failure.</summary>
    public bool StopsAtFailure { get; init; }

    /// <summary>Returns the response to each step, or null if it was not sent. A read has only its status and revision.</summary>
    public async ValueTask<ClientReply?[]> RunAsync()
    {
        if (sender.TryGroup(steps) is { } groups)
            await StepSender.ForEachAsync(groups, SendGroupAsync, VectorsInFlight).ConfigureAwait(false);
        else
            await SendAloneAsync([.. steps.Select((step, index) => (index, step))]).ConfigureAwait(false);
        return _replies;
    }

    private bool HasStopped => StopsAtFailure && _hasFailed;

    private async ValueTask SendGroupAsync(List<int> group)
    {
        if (HasStopped) return;
        var stamped = new WriteRequest[group.Count];
        for (var place = 0; place < stamped.Length; place++) stamped[place] = sender.Stamp(steps[group[place]], deadline);
        var results = await sender.SendVectorAsync(stamped, deadline).ConfigureAwait(false);
        List<(int Index, WriteRequest Step)> unanswered = [];
        for (var place = 0; place < stamped.Length; place++)
        {
            var index = group[place];
            switch (results[place].Outcome)
            {
                case StepOutcome.Done:
                    Record(index, new KeyRead(results[place].Revision));
                    break;
                case StepOutcome.Conflict:
                    Record(index, KeyRead.Conflict);
                    break;
                case StepOutcome.Blocked:
                    Record(index, KeyRead.Blocked);
                    break;
                case StepOutcome.NotApplied:
                    unanswered.Add((index, steps[index]));
                    break;
                default:
                    // This response stands unless the retry is sent.
                    var timeout = new RequestTimeout(0, 0);
                    _replies[index] = timeout;
                    unanswered.Add((index, WriteRetries.NextAttempt(stamped[place], timeout)));
                    break;
            }
        }

        if (unanswered.Count > 0) await SendAloneAsync(unanswered).ConfigureAwait(false);
    }

    private ValueTask SendAloneAsync(List<(int Index, WriteRequest Step)> pending)
    {
        List<int> firstsOfKeys = [.. Enumerable.Range(0, pending.Count).Where(place => !ContinuesKey(place))];
        return StepSender.ForEachAsync(firstsOfKeys, SendKeyAsync);

        bool ContinuesKey(int place) =>
            place > 0 && place < pending.Count && pending[place].Step.Key.Span.SequenceEqual(pending[place - 1].Step.Key.Span);

        async ValueTask SendKeyAsync(int place)
        {
            while (!HasStopped)
            {
                var (index, step) = pending[place];
                Record(index, await sender.SendAsync(step, deadline).ConfigureAwait(false));
                place++;
                if (!ContinuesKey(place)) return;
            }
        }
    }

    private void Record(int index, ClientReply reply)
    {
        _replies[index] = reply;
        _hasFailed |= reply is not KeyRead { Status: StepStatus.Done or StepStatus.Blocked };
    }
}
