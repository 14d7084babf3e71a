using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reads the keys of a topic that may have expired since its <see cref="TopicExpiries.Horizon"/>. It runs once.</summary>
/// <remarks>
/// Without a feed, it lists the prefix. With one, it reads only the keys that are due in the feed's <see cref="ExpiryIndex"/>, and the next
/// entry becomes the horizon. A small part of a feed is still listed, because most entries would belong to other keys.
/// </remarks>
/// <param name="context">The hub.</param>
/// <param name="topic">The prefix.</param>
/// <param name="then">Receives true if the whole prefix was listed.</param>
internal sealed class ExpirySearch(WatchContext context, WatchTopic topic, Action<bool> then)
{
    /// <summary>A prefix that has more pages than this uses the index.</summary>
    private const int SmallPrefixPages = 4;

    private FieldIndex? _index = context.Expiries.IndexOf(topic);

    private TopicExpiries Expiries => topic.Expiries;

    public void Begin()
    {
        Expiries.BeginListing();
        if (_index is { } index && (Expiries.IsPrefixLarge || index.Prefix.Length == topic.Filter.Key.Length)) BeginWith(index);
        else List(from: default, pages: 0);
    }

    private void List(ReadOnlyMemory<byte> from, int pages)
    {
        if (pages == SmallPrefixPages && _index is { } index)
        {
            Expiries.IsPrefixLarge = true;
            BeginWith(index);
            return;
        }

        context.Pages.Request(topic, new Listing(from) { ExpiredSince = Expiries.ListingFrom }, page =>
        {
            if (page.Failure is not null) List(from, pages);
            else if (!page.IsLast) List(page.Next, pages + 1);
            else End(isListed: true);
        });
    }

    private void BeginWith(FieldIndex index) => Read(new Expirations(index, Expiries.ListingFrom, context.Environment.WallTime));

    private void Read(Expirations query) => context.Pages.Request(topic, query, page =>
    {
        if (page.Failure is IndexNotReady)
        {
            _index = null;
            List(from: default, pages: 0);
        }
        else if (page.Failure is not null)
        {
            Read(query);
        }
        else if (!page.IsLast)
        {
            Expiries.AdvanceListing(ExpiryIndex.TimeOf(page.Next.Span));
            Read(query with { From = page.Next });
        }
        else
        {
            if (!page.Next.IsEmpty) Expiries.LowerHorizon(ExpiryIndex.TimeOf(page.Next.Span));
            End(isListed: false);
        }
    });

    private void End(bool isListed)
    {
        if (context.Expiries.IsTooLate(topic, Expiries.ListingFrom)) topic.Reset(WatchResetReason.ChangesLost);
        Expiries.EndListing();
        then(isListed);
    }
}
