using System.Buffers.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>GET /cluster/affected-keys</c>: one page of the keys that a recovery may have left inconsistent.</summary>
internal static class AffectedKeysEndpoint
{
    public static HttpRoute Route => new("GET /cluster/affected-keys", RouteRule.Admin, HandleAsync, () => new(
        "affectedKeys", "List the strong keys that a recovery may have left inconsistent",
        [new("cursor", "The cursor of the previous page.")],
        ApiResult.Ok<AffectedKeysResponse>("A page of keys."), KeyDocumentation.Invalid, KeyDocumentation.Unavailable));

    private static async Task HandleAsync(HttpContext http, NodeParts node)
    {
        var ring = node.RequireActiveRing();
        var from = CursorOf(http.Request);
        var affected = new AffectedKeys(ring);
        var response = new AffectedKeysResponse
        {
            RingEpoch = ring.Epoch,
            Pending = affected.IsPending || !ReachesMajority(node, ring),
            LostShare = affected.LostShare,
        };
        if (!response.Pending && affected.ListingFrom(from) is { } listing)
        {
            var reply = await HttpDoor.AskAsync(http, listing, listing.Timeout).ConfigureAwait(false);
            if (reply is not KeyPage page)
            {
                await HttpDoor.FailAsync(http, (RequestFailure)reply).ConfigureAwait(false);
                return;
            }

            var next = affected.NextAfter(listing, page);
            response.Keys = [.. affected.In(page)];
            response.Cursor = next.IsEmpty ? null : Base64Url.EncodeToString(next.Span);
        }

        await HttpDoor.OkAsync(http, response).ConfigureAwait(false);
    }

    /// <summary>A survivor that has not received the recovered ring yet must not report that nothing was lost.</summary>
    private static bool ReachesMajority(NodeParts node, Ring ring)
    {
        var reachable = ring.Members.Count(member => member.ReplicaId == node.Context.Self || node.Peers.IsReachable(member.ReplicaId));
        return 2 * reachable > ring.Members.Count();
    }

    private static byte[] CursorOf(HttpRequest request)
    {
        var text = request.Query["cursor"].ToString();
        return Base64Url.IsValid(text, out var length) && length <= KeyBounds.MaximumBoundBytes
            ? Base64Url.DecodeFromChars(text)
            : throw new BadHttpInput("'cursor' is invalid. Pass the cursor of the previous page, or omit it.");
    }
}
