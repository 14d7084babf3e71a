namespace AkkaKv.Protocol;

/// <summary>Converts the messages about declarations to and from their wire types.</summary>
internal static class DeclarationCodec
{
    public static Wire.Declare ToWire(Declare request) =>
        new() { Declarations = { request.Declarations.Select(ToWire) }, IsCheckOnly = request.IsCheckOnly };

    public static Declare FromWire(Wire.Declare wire) => new([.. wire.Declarations.Select(FromWire)], wire.IsCheckOnly);

    public static Wire.Declared ToWire(Declared response) => new() { Unmet = { response.Unmet.Select(ToWire) } };

    public static Declared FromWire(Wire.Declared wire) => new([.. wire.Unmet.Select(FromWire)]);

    private static Wire.UnmetDeclaration ToWire(UnmetDeclaration unmet) =>
        new() { Declaration = ToWire(unmet.Declaration), State = (uint)unmet.State, Reason = unmet.Reason };

    private static UnmetDeclaration FromWire(Wire.UnmetDeclaration wire) =>
        new(FromWire(wire.Declaration ?? new()), (DeclarationState)wire.State, wire.Reason);

    private static Wire.Declaration ToWire(Declaration declaration) => declaration switch
    {
        RuleDeclaration rule => new() { Prefix = rule.Prefix, Policy = (uint)rule.Policy },
        FeedDeclaration feed => new()
        {
            Prefix = feed.Prefix,
            RetentionSeconds = (uint)feed.Retention.TotalSeconds,
            LimitBytes = feed.LimitBytes ?? 0,
        },
        IndexDeclaration index => new() { Prefix = index.Prefix, IndexName = index.Name, Path = index.Path.ToString() },
        _ => throw new ArgumentException($"{declaration.GetType().Name} is not a known declaration.", nameof(declaration)),
    };

    private static Declaration FromWire(Wire.Declaration wire) => wire.KindCase switch
    {
        Wire.Declaration.KindOneofCase.Policy => new RuleDeclaration(wire.Prefix, (ConflictPolicy)wire.Policy),
        Wire.Declaration.KindOneofCase.RetentionSeconds =>
            new FeedDeclaration(wire.Prefix, TimeSpan.FromSeconds(wire.RetentionSeconds), wire.LimitBytes == 0 ? null : wire.LimitBytes),
        Wire.Declaration.KindOneofCase.IndexName => FieldPath.TryParse(wire.Path, out var path, out var error)
            ? new IndexDeclaration(wire.IndexName, wire.Prefix, path)
            : throw new InvalidDataException(error),
        _ => throw new InvalidDataException("The message has a kind of declaration that this release does not support."),
    };
}
