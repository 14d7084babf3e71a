namespace AkkaKv.Protocol;

/// <summary>Sends the read and the write of an <see cref="UpdateBatch"/>, and decides when they can do without a quorum.</summary>
/// <remarks>
/// <para>An update normally reads a quorum and writes on the condition that the key is unchanged. For an update that can merge siblings
/// (<see cref="PendingUpdate.AllowsSiblings"/>), the condition is only advisory on an ordinary key. It writes with its context alone if
/// the read was sloppy, the condition lacks a quorum, or the outcome of the conditional write is unknown.</para>
/// <para>Merging cannot repair a fork from the client's own write: two increments of its counter would count as one. If a read misses
/// the <see cref="LastWrite"/>, the update starts from that write instead, and the versions that were read remain as siblings.</para>
/// <para>A strong key never loses its condition. Its reads are never sloppy, and a write of an existing value keeps its ETag. A client
/// cannot tell whether a missing key is strong, but the context of a missing strong key is itself the condition that it does not exist.
/// </para>
/// </remarks>
/// <param name="client">The client.</param>
/// <param name="lastWrites">The client's latest writes.</param>
/// <param name="key">The key.</param>
/// <param name="first">The first update of the batch, whose options apply to all.</param>
internal sealed class UpdateRequests(IAkkaKvClient client, LastWrites lastWrites, string key, PendingUpdate first)
{
    private TimeProvider Time => client.Options.TimeProvider;

    private TimeSpan Timeout => first.Options.Timeout ?? client.Options.Timeout;

    /// <summary>The limit of a request that has a fallback. The client would retry a missing quorum for the whole timeout.</summary>
    private TimeSpan TrialTimeout => Clamp(Timeout / 5);

    /// <summary>Returns the <see cref="Found"/> or <see cref="NotFound"/> to which the updates apply.</summary>
    /// <exception cref="AkkaKvException">The read has failed.</exception>
    public async Task<ClientReply> ReadAsync()
    {
        var get = new Get(KeyText.ToBytes(key)) { Timeout = first.Options.Timeout, IsStrict = first.Options.IsStrict };
        var mayReadOne = first.AllowsSiblings && first.Options.Consistency == Consistency.One;
        var read = await client.SendAsync(mayReadOne ? get with { Timeout = TrialTimeout } : get).ConfigureAwait(false);
        if (mayReadOne && read is RequestFailure { IsTransient: true })
            read = AsSloppy(await client.SendAsync(get with { R = Consistency.One }).ConfigureAwait(false));
        if (read is RequestFailure failure) throw RequestBuilder.ExceptionOf(failure, get);
        if (first.AllowsSiblings) return await IncludeLastWriteAsync(get, read).ConfigureAwait(false);

        // An update that aborts, or deletes a missing key, sends no condition that would detect a stale read.
        return await SloppyRead.ConfirmAsync(client, get, read, CancellationToken.None).ConfigureAwait(false);
    }

    /// <summary>Sends a write that replaces exactly what was read.</summary>
    /// <returns>The response, and the write to send if the caller tries again.</returns>
    public async Task<(ClientReply Reply, WriteRequest Retry)> WriteAsync(WriteRequest write, ClientReply read)
    {
        write = write with { Context = ContextOf(read), Condition = ConditionOf(read) };

        // Nodes of early releases return no context for a missing key, and a write without one would replace unseen values.
        var isConditionOptional = first.AllowsSiblings && !IsStrong(read) && !write.Context.IsEmpty;
        if (isConditionOptional) write = write with { Condition = IsSloppy(read) ? default : write.Condition with { IsAdvisory = true } };
        var (reply, retry) = isConditionOptional
            ? await SendWithFallbackAsync(write).ConfigureAwait(false)
            : await WriteSender.SendAsync(client, write, CancellationToken.None).ConfigureAwait(false);

        if (reply is WriteDone done && IsVector(done.Version)) lastWrites.Add(key, write, done);
        else if (reply is WriteDone or BadContext || IsRejectedByStrongKey(write, reply)) lastWrites.Remove(key);
        return (reply, retry);
    }

    private async Task<ClientReply> IncludeLastWriteAsync(Get get, ClientReply read)
    {
        if (IsStrong(read) || lastWrites.Find(key) is not { } last) return read;
        if (!last.IsMissedBy(ContextOf(read), Time.GetElapsedTime(last.Timestamp))) return read;
        if (!IsSloppy(read))
        {
            // The key has a quorum, so a read with the write's context may find the write, or prove that it was deleted and purged.
            var reread = await client.SendAsync(get with { Context = last.Context, Timeout = TrialTimeout }).ConfigureAwait(false);
            if (reread is Found or NotFound) return reread;
            if (reread is BadContext) return read;
        }

        return last.AsRead(Time.GetElapsedTime(last.Timestamp));
    }

    /// <summary>
    /// Sends a write, and resends it without its condition if that lacks a quorum or the outcome is unknown. In the second case the write
    /// keeps its ID and value, so it takes effect once. A failed condition would not prove that the first attempt had no effect.
    /// </summary>
    private async Task<(ClientReply Reply, WriteRequest Retry)> SendWithFallbackAsync(WriteRequest write)
    {
        var retries = new RetryLoop(RetryRule.Update, Time);
        var isConditional = write.Condition.Kind != WriteConditionKind.None;
        var attempt = isConditional ? write with { Timeout = TrialTimeout } : write;
        (var reply, attempt) = await WriteSender.SendAsync(client, attempt, CancellationToken.None).ConfigureAwait(false);
        if (reply is NotEnoughReplicas or RequestTimeout) attempt = attempt with { Condition = default };

        if (isConditional && reply is RequestFailure { IsTransient: true }) await ResendAsync().ConfigureAwait(false);
        while (IsUncertain(attempt) && await retries.TryWaitAsync(reply, Timeout, CancellationToken.None).ConfigureAwait(false))
        {
            attempt = attempt with { Condition = default };
            await ResendAsync().ConfigureAwait(false);
        }

        return (WriteRetries.Report(reply, IsUncertain(attempt)), attempt with { Timeout = write.Timeout });

        async Task ResendAsync()
        {
            var next = attempt with { Timeout = Clamp(retries.Left(Timeout)) };
            (reply, attempt) = await WriteSender.SendAsync(client, next, CancellationToken.None).ConfigureAwait(false);
        }
    }

    private static bool IsUncertain(WriteRequest write) => write.WriteId is { IsRetry: true };

    /// <summary>Only a strong key rejects a write that has just a context. The key may have become strong since its last write.</summary>
    private static bool IsRejectedByStrongKey(WriteRequest write, ClientReply reply) =>
        write.Condition.Kind == WriteConditionKind.None && reply is PreconditionFailed;

    /// <summary>The version of an ordinary key is like <c>[n1,7]</c> or <c>+[n1,2]</c>. That of a strong key is a number.</summary>
    private static bool IsVector(string version) => version.EndsWith(']');

    private static bool IsStrong(ClientReply read) => read is Found { IsSloppy: false } found && !IsVector(found.Version);

    private static bool IsSloppy(ClientReply read) => read is Found { IsSloppy: true } or NotFound { IsSloppy: true };

    private static ClientReply AsSloppy(ClientReply read) => read switch
    {
        Found found when !IsStrong(found) => found with { IsSloppy = true },
        NotFound missing => missing with { IsSloppy = true },
        _ => read,
    };

    private static ReadOnlyMemory<byte> ContextOf(ClientReply read) => read is Found found ? found.Context : ((NotFound)read).Context;

    private static WriteCondition ConditionOf(ClientReply read) =>
        read is Found found ? new(WriteConditionKind.ETagIs, found.ETag) : new(WriteConditionKind.DoesNotExist);

    /// <summary>The nearest timeout that a request may have.</summary>
    private static TimeSpan Clamp(TimeSpan timeout) =>
        TimeSpan.FromMilliseconds((long)Math.Clamp(timeout.TotalMilliseconds, 1, RequestLimits.MaximumTimeout.TotalMilliseconds));
}
