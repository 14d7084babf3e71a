namespace AkkaKv.Protocol;

/// <summary>For callers that must not act on the response of a sloppy quorum.</summary>
internal static class SloppyRead
{
    /// <summary>Repeats a sloppy read with its context, which requires the quorum of a condition. Returns any other as it is.</summary>
    /// <exception cref="AkkaKvException">That quorum is unavailable.</exception>
    public static async ValueTask<ClientReply> ConfirmAsync(
        IAkkaKvClient client, Get get, ClientReply read, CancellationToken cancellationToken)
    {
        var confirmation = read switch
        {
            Found { IsSloppy: true } found => get with { Context = found.Context },
            NotFound { IsSloppy: true } missing => get with { Context = missing.Context },
            _ => null,
        };
        return confirmation is null ? read : await RequestBuilder.SendAsync(client, confirmation, cancellationToken).ConfigureAwait(false);
    }
}
