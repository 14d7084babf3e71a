using System.Buffers.Binary;
using System.Globalization;
using AkkaKv.Protocol;
using Xunit.Sdk;

namespace AkkaKv.Fuzz;

/// <summary>Runs every target briefly without AFL++. <c>AKKAKV_MUTATIONS</c> sets the number of inputs, and <c>AKKAKV_SEED</c> the seed.</summary>
public class MutationTests
{
    private static readonly int Mutations = Setting("AKKAKV_MUTATIONS", 300);
    private static readonly int Seed = Setting("AKKAKV_SEED", 1);

    public static TheoryData<string> Targets => [.. FuzzTargets.Names];

    [Theory]
    [MemberData(nameof(Targets))]
    public void Mutated_seeds_should_be_accepted_or_rejected_as_documented(string target)
    {
        var accepted = Fuzz(FuzzTargets.Create(target));

        // A target that rejects everything, for example because of a checksum, would test very little.
        Assert.InRange(accepted, 1, Mutations - 1);
    }

    [Theory]
    [InlineData(PlantedBug.UncheckedIndex, nameof(IndexOutOfRangeException))]
    [InlineData(PlantedBug.TrustedLength, "allocated")]
    public void A_planted_bug_should_be_found(PlantedBug bug, string symptom)
    {
        var finding = Assert.Throws<XunitException>(() => Fuzz(new PlantedTarget(bug)));

        Assert.Contains(symptom, finding.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_message_seeds_should_cover_every_kind() =>
        Assert.Empty(Enum.GetValues<MessageKind>().Where(kind => kind != 0).Except(GoldenMessages.All.Select(message => message.Kind)));

    [Fact]
    public void The_settings_target_should_not_open_files_that_the_input_names()
    {
        var missing = Path.Combine(AppContext.BaseDirectory, "missing").Replace('\\', '/');
        var text = $"{SettingsTarget.Required}akkakv.http.admin-token-file = \"{missing}\"";

        Assert.Throws<Node.SettingsException>(() => Node.NodeSettings.FromHocon(text));
        Assert.True(new SettingsTarget().Run(System.Text.Encoding.UTF8.GetBytes(text)));
    }

    /// <summary>Returns the number of inputs that were accepted.</summary>
    private static int Fuzz(FuzzTarget target)
    {
        var runner = new FuzzRunner(target);
        var mutator = new Mutator(runner.Seeds, new Random(Seed));
        var accepted = 0;
        for (var left = Mutations; left > 0; left--)
        {
            var input = mutator.Next();
            try
            {
                if (runner.Run(input)) accepted++;
            }
            catch (Exception failure)
            {
                throw new XunitException($"Seed {Seed}, input {Convert.ToHexStringLower(input)}: {failure}");
            }
        }

        return accepted;
    }

    private static int Setting(string variable, int byDefault) =>
        Environment.GetEnvironmentVariable(variable) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : byDefault;

    public enum PlantedBug
    {
        UncheckedIndex,
        TrustedLength,
    }

    /// <summary>A faulty parser of a 24-bit length and a body.</summary>
    private sealed class PlantedTarget(PlantedBug bug) : FuzzTarget
    {
        public override IEnumerable<byte[]> Seeds() => [[0, 0, 0, 3, 7, 8, 9]];

        public override bool Run(byte[] input)
        {
            if (input is not [0, _, _, _, ..]) return false;
            var length = BinaryPrimitives.ReadInt32BigEndian(input);
            return bug == PlantedBug.UncheckedIndex ? input[3 + length] != 0 : input.AsSpan(4).TryCopyTo(new byte[length]);
        }
    }
}
