using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Sends rows so that an undeliverable row does not block the others.</summary>
/// <remarks>
/// <para>A push that is rejected because of its content is bisected down to single rows, so one bad row among n costs about 2 log n
/// pushes.</para>
/// <para>A full replica may reject every value, which would make bisection too expensive. It stores the rows that it allows, but does not
/// say which, so all values count as rejected, and the deletes are sent again to obtain an acknowledgment.</para>
/// <para>Any other rejection applies to all rows and ends the delivery.</para>
/// </remarks>
internal static class RowDelivery
{
    /// <summary>
    /// True if a replica rejected the records because of their content rather than its own state: they are too large for a lane, would
    /// create too many siblings, or are corrupt.
    /// </summary>
    public static bool IsContentError(ReplicaReply reply) =>
        reply is ReplicaRefusal { Reason: RefusalReason.Unreadable or RefusalReason.TooManySiblings };

    /// <summary>True if a replica rejected records because its disk is nearly full. It still accepts deletes.</summary>
    public static bool IsSpaceError(ReplicaReply? reply) => reply is ReplicaRefusal { Reason: RefusalReason.NoSpace };

    /// <summary>Delivers all rows that can be delivered.</summary>
    /// <param name="push">The rows.</param>
    /// <param name="send">Sends some of the rows.</param>
    /// <param name="withhold">Called with each rejected row and its rejection.</param>
    /// <param name="skipsValues">False to end the delivery if the replica is full.</param>
    /// <returns><see cref="ReplicaStored"/>, or the response that ended the delivery.</returns>
    public static async Task<ReplicaReply> SendAsync(
        RecordPush push, Func<RecordPush, Task<ReplicaReply>> send, Action<ReplicaRow, ReplicaRefusal> withhold, bool skipsValues)
    {
        var reply = await send(push).ConfigureAwait(false);
        if (skipsValues && IsSpaceError(reply))
        {
            foreach (var row in push.Rows.Where(HasValue)) withhold(row, (ReplicaRefusal)reply);
            var deletes = push with { Rows = push.Rows.RemoveAll(HasValue) };
            if (deletes.Rows.IsEmpty) return new ReplicaStored();
            return await SendAsync(deletes, send, withhold, skipsValues: false).ConfigureAwait(false);
        }

        if (!IsContentError(reply)) return reply;
        if (push.Rows.Length == 1)
        {
            withhold(push.Rows[0], (ReplicaRefusal)reply);
            return new ReplicaStored();
        }

        var half = push.Rows.Length / 2;
        var first = await SendAsync(push with { Rows = push.Rows[..half] }, send, withhold, skipsValues).ConfigureAwait(false);
        return first is ReplicaStored
            ? await SendAsync(push with { Rows = push.Rows[half..] }, send, withhold, skipsValues).ConfigureAwait(false)
            : first;
    }

    private static bool HasValue(ReplicaRow row) => !SpaceRules.IsAlwaysAllowed(row.Record.Span);
}
